package request

import (
	"context"
	"time"
)

// Arrival holds a request's arrival time and trace context. It is passed to the Member in the
// request's context.
type Arrival struct {
	// Time is when the request arrived. It may be zero if the request did not wait for admission.
	// It is zero for the reads and writes of a long-running call, such as a stream or a long poll.
	Time time.Time
	// Traceparent is the W3C trace context that the client has sent, unchecked. It may be empty.
	Traceparent string
}

type arrivalKey struct{}

// arrivalContext carries an Arrival like context.WithValue, but takes one allocation instead of
// two. Every unary call creates one.
type arrivalContext struct {
	context.Context
	arrival Arrival
}

func (c *arrivalContext) Value(key any) any {
	if _, ok := key.(arrivalKey); ok {
		return &c.arrival
	}
	return c.Context.Value(key)
}

// WithArrival returns a copy of ctx that carries the given Arrival. Use ArrivalOf to retrieve it.
func WithArrival(ctx context.Context, a Arrival) context.Context {
	return &arrivalContext{ctx, a}
}

// ArrivalOf returns the Arrival in ctx. It is zero if there is none.
func ArrivalOf(ctx context.Context) Arrival {
	if a, ok := ctx.Value(arrivalKey{}).(*Arrival); ok {
		return *a
	}
	return Arrival{}
}

// ClientOf names the sender of the request with the given context: see guard.Caller.Name. It is
// empty if the request is not a client's.
func ClientOf(ctx context.Context) string {
	return CallerOf(ctx).Name()
}
