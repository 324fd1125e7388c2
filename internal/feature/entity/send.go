package entity

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/mailbox"
)

// OutboxFullCode is the code of the error with which Send reports a full outbox.
const OutboxFullCode = "outbox-full"

// retryAfter is how long a delivery has before its sender is woken up to mark the message as waiting.
const retryAfter = 5 * time.Second

// Send adds a message to those that are stored with the handler's changes. The body must be JSON.
// An error makes the handler fail.
func (h *Handle) Send(service, key, name string, body []byte) error {
	now := h.runner.host.earliest()
	m := mailbox.Message{
		ID:      client.NewRequestID().String(),
		To:      mailbox.Address{Service: service, Key: key},
		Name:    name,
		Body:    body,
		SentAt:  now,
		RetryAt: now + retryAfter.Milliseconds(),
	}
	if err := h.runner.checkSendable(m); err != nil {
		return h.FailSend(fmt.Errorf("message %q can't be sent: %w", name, err))
	}
	if err := mailbox.CheckRoom(m, h.undelivered, h.sent); err != nil {
		return h.FailSend(&client.CallError{
			Code:    OutboxFullCode,
			Message: fmt.Sprintf("the outbox has no room for message %q to key %q of service %q: %v", name, m.To.Key, m.To.Service, err),
		})
	}
	h.sent = append(h.sent, m)
	return nil
}

// FailSend records that a message can't be sent, and returns err. The running handler then fails even
// if it ignores the error, so that its changes are not stored without the message.
func (h *Handle) FailSend(err error) error {
	h.unsent = cmp.Or(h.unsent, err)
	return err
}

// checkSendable returns an error if m could not be stored, or could never be delivered.
func (r *serviceRunner) checkSendable(m mailbox.Message) error {
	keyBytesMax := r.host.router.KeyBytesMax() - wakeBytes
	switch {
	case !r.def.SendsMessages:
		return fmt.Errorf("service %q needs Options.SendsMessages", r.def.Name)
	case !nameForm.MatchString(m.To.Service) || !nameForm.MatchString(m.Name):
		return fmt.Errorf("its name, or that of service %.64q, is invalid", m.To.Service)
	case m.To.Key == "" || len(m.To.Key) > keyBytesMax:
		return fmt.Errorf("the receiver's key has %d bytes: use 1 to %d", len(m.To.Key), keyBytesMax)
	case !json.Valid(slices.Concat([]byte("[[["), m.Body, []byte("]]]"))): // as deep as in the record
		return errors.New("its argument is nested too deeply")
	}
	return nil
}
