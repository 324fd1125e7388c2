// Package exempt marks a member's own writes that a limit must not refuse. The mark passes through the
// local client, but not through the network, so no other client can set it.
package exempt

import "context"

// Limits is a set of limits.
type Limits uint8

const (
	// Quotas are the storage quotas of buckets and bucket types.
	Quotas Limits = 1 << iota
	// RequestRate is the request_rate of a bucket type. An exempt write still counts toward it.
	RequestRate
	// SharedRate is the balance of a request_rate that ordinary requests share. An exempt request, which
	// may also be a read, uses the balance of timers instead.
	SharedRate
	// OfMessages is like SharedRate, but the request uses the balance of entities' messages.
	OfMessages
)

// Has reports whether l contains the given limit.
func (l Limits) Has(limit Limits) bool { return l&limit != 0 }

type limitsKey struct{}

// From returns a context whose writes are exempt from the given limits, and from those that ctx is exempt from.
func From(ctx context.Context, limits Limits) context.Context {
	if limits == 0 {
		return ctx
	}
	return context.WithValue(ctx, limitsKey{}, Of(ctx)|limits)
}

// Of returns the limits that the writes of ctx are exempt from.
func Of(ctx context.Context) Limits {
	limits, _ := ctx.Value(limitsKey{}).(Limits)
	return limits
}
