package wire

import "github.com/ringd/ringd/replica"

// Item is a message that waits to be sent, or that was received, together with the descriptor of its type.
type Item struct {
	Env         replica.Envelope
	*Descriptor        // nil if messages of this type never leave a member
	StreamID    uint64 // the id that is written for the message; a stream numbers its requests itself
	Bytes       int    // an upper bound for the size of the encoded envelope
}

// NewItem looks up the descriptor of a message, and estimates its size.
func NewItem(env replica.Envelope) Item {
	d := describe(env.Message)
	return Item{Env: env, Descriptor: d, Bytes: d.sizeOf(env.Message)}
}

// Fail replaces an answer that can't be sent by a failure with the given error. If the request has already taken effect,
// the error says that it may have been applied.
func (it *Item) Fail(err *replica.Error) {
	err.MaybeApplied = it.Descriptor != nil && it.applied
	it.Env.Message = replica.Failure{Err: err}
	it.Descriptor = describe(it.Env.Message)
	it.Bytes = it.sizeOf(it.Env.Message)
}
