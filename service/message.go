package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/entity"
)

// Message is a kind of durable message between [Strict] entities, with an argument of type A. The
// manual is docs/messages.md in the repository.
type Message[A any] struct{ service, name string }

// Envelope describes a message to its handler.
type Envelope struct {
	// ID is the same for each run of the message's handler, so it can make side effects idempotent.
	ID string
	// FromService and FromKey name the entity that has sent the message.
	FromService, FromKey string
}

// ErrOutboxFull says that an entity has too many undelivered messages, or that one is too large. If
// the handler returns it, errors.Is also finds it at the caller.
var ErrOutboxFull error = &client.CallError{Code: entity.OutboxFullCode, Message: "the outbox is full"}

// Receive adds a handler for messages to a [Strict] service, and returns their kind. Only entities
// can send them: clients can't call the handler.
//
// If the handler fails, its changes are discarded, and it gets the message again later. The sender's
// further messages to this entity wait until then. To reject a message for good, return nil, and
// send an answer.
func Receive[S, A any](
	s *Service[S], name string, handler func(ctx context.Context, e *Entity[S], m Envelope, arg A) error,
) Message[A] {
	if s.def.Messages[name] != nil {
		s.def.Mistake = cmp.Or(s.def.Mistake, fmt.Errorf("there are two handlers for message %q", name))
	}
	s.def.Messages[name] = func(ctx context.Context, e any, m entity.Envelope, body []byte) error {
		var arg A
		if err := json.Unmarshal(body, &arg); err != nil {
			return entity.NewBadArgument(err)
		}
		return handler(ctx, e.(*Entity[S]), Envelope(m), arg)
	}
	return NewMessage[A](s.def.Name, name)
}

// NewMessage returns the named kind of message of the named service. It is for senders that don't
// have the service's code, and for handlers whose messages form a cycle.
func NewMessage[A any](service, name string) Message[A] { return Message[A]{service, name} }

// Sender is an [*Entity] with any type of state.
type Sender interface{ sender() *entity.Handle }

func (e *Entity[S]) sender() *entity.Handle { return e.handle }

// Send sends a message to the entity with the given key, without waiting. The message is stored with
// the changes of the running handler, or not at all. It then takes effect exactly once, after the
// sender's earlier messages to that entity. The sender's service needs Options.SendsMessages.
//
// After an error, such as [ErrOutboxFull], the handler fails even if it returns nil. So its changes are
// never stored without the message.
func (m Message[A]) Send(from Sender, key string, arg A) error {
	body, err := json.Marshal(arg)
	if err == nil {
		err = json.Unmarshal(body, new(A)) // otherwise the receiver would refuse the message forever
	}
	if err != nil {
		return from.sender().FailSend(
			fmt.Errorf("the argument of message %q can't be encoded and decoded: %w", m.name, err))
	}
	return from.sender().Send(m.service, key, m.name, body)
}
