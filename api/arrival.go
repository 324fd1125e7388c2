package api

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/ringd/ringd/internal/request"
)

// Arrival holds a request's arrival time and trace context. The gRPC services pass it to the
// Backend in the request's context.
type Arrival struct {
	// Time is when the request arrived. It may be zero if the request did not wait for admission,
	// and is zero for the steps of a long-running call, such as the pages of a listing.
	Time time.Time
	// Traceparent is the W3C trace context that the client has sent, unchecked. It may be empty.
	Traceparent string
}

// WithArrival returns a copy of ctx that carries the given Arrival. Use ArrivalOf to retrieve it.
func WithArrival(ctx context.Context, a Arrival) context.Context {
	return request.WithArrival(ctx, request.Arrival(a))
}

// ArrivalOf returns the Arrival in ctx. It is zero if there is none.
func ArrivalOf(ctx context.Context) Arrival { return Arrival(request.ArrivalOf(ctx)) }

// TraceparentOf returns the trace context in the metadata of a gRPC call, or "" if there is none.
func TraceparentOf(ctx context.Context) string {
	if values := metadata.ValueFromIncomingContext(ctx, "traceparent"); len(values) > 0 {
		return values[0]
	}
	return ""
}

// ClientOf names the sender of the request with the given context: see guard.Caller.Name. It is
// empty if the request is not a client's.
func ClientOf(ctx context.Context) string { return request.ClientOf(ctx) }
