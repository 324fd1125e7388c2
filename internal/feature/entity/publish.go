package entity

import (
	"bytes"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/replica"
)

// publishedBytesMax bounds the messages of one handler, which wait in memory until its changes are stored.
const publishedBytesMax = 4 << 20

// publications buffers the topic messages that a handler publishes, until its changes are stored.
type publications struct {
	messages []publication
	bytes    int
}

type publication struct {
	topic string
	data  []byte
}

// Publish queues a message, which is published once the handler's changes are stored.
func (h *Handle) Publish(name string, data []byte) error {
	if err := topic.Check([]byte(name), data); err != nil {
		return err
	}
	size := h.published.bytes + len(name) + len(data)
	if size > publishedBytesMax || len(h.published.messages) == topic.MessagesMax {
		return replica.Invalid("message", "exceeds the limit of %d messages or %d bytes for one handler",
			topic.MessagesMax, publishedBytesMax)
	}
	h.published = publications{append(h.published.messages, publication{name, bytes.Clone(data)}), size}
	return nil
}

// add appends the messages of a further handler that shares the same write.
func (o *publications) add(more publications) {
	o.messages = append(o.messages, more.messages...)
	o.bytes += more.bytes
}

// takePublished returns the messages of the handler that has just run.
func (h *Handle) takePublished() (o publications) {
	o, h.published = h.published, publications{}
	return o
}

// publish sends a handler's messages once its outcome is final. If that fails, the call still
// succeeds.
func (r *serviceRunner) publish(o publications) {
	for _, m := range o.messages {
		if _, err := r.host.client.Publish(r.host.ctx, m.topic, m.data); err != nil {
			event.MessagesUnpublished.Report(r.host.log, "service", r.def.Name, "error", err)
			return
		}
	}
}
