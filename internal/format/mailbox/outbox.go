package mailbox

import (
	"encoding/json"
	"fmt"
	"slices"
)

const (
	// OutboxMax and OutboxBytesMax limit an outbox, which is rewritten with every change of the state.
	OutboxMax      = 1000
	OutboxBytesMax = 384 << 10
	// PerReceiverMax and PerReceiverBytesMax limit the messages for one receiver, so that a receiver
	// which takes none leaves room for the others.
	PerReceiverMax      = OutboxMax / 4
	PerReceiverBytesMax = OutboxBytesMax / 4
	// BatchMax limits the messages of one delivery, and thus the ids of one sender in an inbox.
	BatchMax = 32
	// messageOverhead is about the encoded size of a message without its receiver, name and body.
	messageOverhead = 150
	// errorsMax and errorBytesMax limit the texts of failures that an outbox keeps.
	errorsMax     = 32
	errorBytesMax = 300
)

// Message is a message that its sender has not yet seen delivered.
type Message struct {
	// ID is unique, also across deletions and restores of the sender.
	ID     string          `json:"id"`
	To     Address         `json:"to"`
	Name   string          `json:"name"`
	Body   json.RawMessage `json:"body"`
	SentAt int64           `json:"sent_at"`

	// RetryAt is when the message becomes a waiting one. It counts only for a receiver's first message.
	RetryAt int64 `json:"retry_at"`
	// IsWaiting is true from then on. The record does not say when such a message is tried again.
	IsWaiting bool `json:"waiting,omitempty"`
	// Retries counts how often a batch that began with this message was marked with IsAlone.
	Retries int `json:"retries,omitempty"`
	// IsAlone is true if the message was in a batch whose outcome was lost, perhaps by a crash. It is
	// then handled by itself, and only after its receiver has stored an Attempt.
	IsAlone bool `json:"alone,omitempty"`
	// Error says why a recent attempt has failed.
	Error string `json:"error,omitempty"`
}

func (m Message) size() int { return messageOverhead + len(m.To.String()) + len(m.Name) + len(m.Body) }

// Outbox lists an entity's messages in the order in which it has sent them.
type Outbox []Message

// CheckRoom returns an error that names the limit if m does not fit beside the given messages.
func CheckRoom(m Message, beside ...Outbox) error {
	count, bytes := 1, m.size()
	receiverCount, receiverBytes := count, bytes
	for _, o := range beside {
		for _, other := range o {
			size := other.size()
			count++
			bytes += size
			if other.To == m.To {
				receiverCount++
				receiverBytes += size
			}
		}
	}
	switch {
	case receiverCount > PerReceiverMax || receiverBytes > PerReceiverBytesMax:
		return fmt.Errorf("the limit for one receiver is %d messages or %d bytes", PerReceiverMax, PerReceiverBytesMax)
	case count > OutboxMax || bytes > OutboxBytesMax:
		return fmt.Errorf("the limit for all receivers is %d messages or %d bytes", OutboxMax, OutboxBytesMax)
	}
	return nil
}

// IDs returns the ids of the messages, in order.
func (o Outbox) IDs() (ids []string) {
	for _, m := range o {
		ids = append(ids, m.ID)
	}
	return ids
}

// Heads returns the first message for each receiver.
func (o Outbox) Heads() map[Address]Message {
	heads := make(map[Address]Message)
	for _, m := range slices.Backward(o) {
		heads[m.To] = m
	}
	return heads
}

// Head returns the first message for a receiver. Its ID is empty if there is none.
func (o Outbox) Head(to Address) Message {
	if i := slices.IndexFunc(o, func(m Message) bool { return m.To == to }); i >= 0 {
		return o[i]
	}
	return Message{}
}

// HasWaiting reports whether any message has IsWaiting set.
func (o Outbox) HasWaiting() bool {
	return slices.ContainsFunc(o, func(m Message) bool { return m.IsWaiting })
}

// WaitingBy returns o with IsWaiting set in each receiver's first message, if that is due by the given time.
func (o Outbox) WaitingBy(at int64) Outbox {
	heads := o.Heads()
	o = slices.Clone(o)
	for i, m := range o {
		if heads[m.To].ID == m.ID && m.RetryAt <= at {
			o[i].IsWaiting = true
		}
	}
	return o
}

// Without returns o without the messages that have the given ids.
func (o Outbox) Without(ids []string) Outbox {
	return slices.DeleteFunc(slices.Clone(o), func(m Message) bool { return slices.Contains(ids, m.ID) })
}

// Next compares o with the ids that a receiver remembers of it. It returns those of them that the
// receiver still needs, and the messages that it has to handle now.
//
// The caller must have read o after the receiver's record. An older outbox may have messages that
// the receiver has handled and forgotten.
func (o Outbox) Next(to Address, remembered []string) (needed []string, batch Outbox) {
	for _, m := range o {
		switch {
		case m.To != to:
		case slices.Contains(remembered, m.ID):
			needed = append(needed, m.ID)
		default:
			batch = append(batch, m)
		}
	}
	if len(batch) > 0 && batch[0].IsAlone {
		batch = batch[:1]
	}
	room := max(BatchMax-len(needed), 0)
	return needed, batch[:min(len(batch), room)]
}

// Lacks returns those of the given ids that no message has. A receiver may forget them, if it had
// handled them before o was read.
func (o Outbox) Lacks(ids []string) []string { return except(ids, o.IDs()) }

// Postponed returns o with the first message for the given receiver due no earlier than retryAt.
func (o Outbox) Postponed(to Address, retryAt int64) Outbox {
	o = slices.Clone(o)
	if i := slices.IndexFunc(o, func(m Message) bool { return m.To == to }); i >= 0 {
		o[i].RetryAt = max(o[i].RetryAt, retryAt)
	}
	return o
}

// Retrying returns o as it has to be stored before a retry for the given receiver, if the outcome of
// the last attempt is unknown.
func (o Outbox) Retrying(to Address) Outbox {
	o = slices.Clone(o)
	marked := 0
	for i := range o {
		if o[i].To != to || marked == BatchMax {
			continue
		}
		if marked == 0 {
			o[i].Retries++
		}
		o[i].IsAlone = true
		marked++
	}
	return o
}

// Returned returns o without IsAlone in a message whose handler has failed, but has crashed no member.
func (o Outbox) Returned(id string) Outbox {
	o = slices.Clone(o)
	if i := slices.IndexFunc(o, func(m Message) bool { return m.ID == id }); i >= 0 {
		o[i].IsAlone = false
	}
	return o
}

// Failed returns o with the cause for which a message was not delivered.
func (o Outbox) Failed(id, cause string) Outbox {
	i := slices.IndexFunc(o, func(m Message) bool { return m.ID == id })
	if i < 0 {
		return o
	}
	texts := 0
	for _, m := range o {
		if m.Error != "" && m.Error != errorOmitted && m.ID != id {
			texts++
		}
	}
	if texts >= errorsMax || cause == "" {
		cause = errorOmitted
	}
	o = slices.Clone(o)
	o[i].Error = cause[:min(len(cause), errorBytesMax)]
	return o
}

// errorOmitted stands for the text of a failure beyond errorsMax.
const errorOmitted = "failed"

// ReadyAfter returns the messages whose delivery begins when o is stored in place of before: those
// that have become their receiver's first, and those whose retry o records. So a delivery that
// crashes a member is only repeated with Message.IsAlone set.
func (o Outbox) ReadyAfter(before Outbox) (ready Outbox) {
	old := before.Heads()
	for to, m := range o.Heads() {
		if old[to].ID != m.ID || m.Retries > old[to].Retries {
			ready = append(ready, m)
		}
	}
	return ready
}
