package entity

import (
	"bytes"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/topic"
	"github.com/ringd/ringd/replica"
)

// outboxBytesMax bounds the messages of one handler, which wait in memory until its changes are stored.
const outboxBytesMax = 4 << 20

// outbox buffers the topic messages that a handler publishes, until its changes are stored.
type outbox struct {
	messages []outboxMessage
	bytes    int
}

type outboxMessage struct {
	topic string
	data  []byte
}

// Publish queues a message, which is published once the handler's changes are stored.
func (h *Handle) Publish(name string, data []byte) error {
	if err := topic.Check([]byte(name), data); err != nil {
		return err
	}
	size := h.outbox.bytes + len(name) + len(data)
	if size > outboxBytesMax || len(h.outbox.messages) == topic.MessagesMax {
		return replica.Invalid("message", "exceeds the limit of %d messages or %d bytes for one handler",
			topic.MessagesMax, outboxBytesMax)
	}
	h.outbox = outbox{append(h.outbox.messages, outboxMessage{name, bytes.Clone(data)}), size}
	return nil
}

// add appends the messages of a further handler that shares the same write.
func (o *outbox) add(more outbox) {
	o.messages = append(o.messages, more.messages...)
	o.bytes += more.bytes
}

// takeOutbox returns the messages of the handler that has just run.
func (h *Handle) takeOutbox() (o outbox) {
	o, h.outbox = h.outbox, outbox{}
	return o
}

// publish sends a handler's messages once its outcome is final. If that fails, the call still
// succeeds.
func (r *serviceRunner) publish(o outbox) {
	for _, m := range o.messages {
		if _, err := r.host.client.Publish(r.host.ctx, m.topic, m.data); err != nil {
			event.MessagesUnpublished.Report(r.host.log, "service", r.def.Name, "error", err)
			return
		}
	}
}
