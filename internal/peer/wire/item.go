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

// Fail replaces an answer by a failure. If it was the answer to a write or a call, that was carried out, so the
// failure says that it may have been applied.
func (it *Item) Fail(err *replica.Error) {
	switch it.Env.Message.(type) {
	case replica.ForwardAnswer, replica.CallAnswer, replica.RedisAnswer:
		err.MaybeApplied = true
	default:
		err.MaybeApplied = false
	}
	it.Env.Message = replica.Failure{Err: err}
	it.Descriptor = describe(it.Env.Message)
	it.Bytes = it.sizeOf(it.Env.Message)
}
