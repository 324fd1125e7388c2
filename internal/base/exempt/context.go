// Package exempt marks a member's own requests that a limit must not refuse. The mark passes through the
// local client, but not through the network, so no other client can set it.
package exempt

import "context"

// Limits is a set of limits.
type Limits uint8

const (
	// Quotas are the storage quotas of buckets and bucket types.
	Quotas Limits = 1 << iota
	// RequestRate is the request_rate of a bucket type.
	RequestRate
	// SharedRate is the balance of a request_rate that ordinary requests share. An exempt request uses the
	// balance of background work instead.
	SharedRate
)

// Has reports whether l contains the given limit.
func (l Limits) Has(limit Limits) bool { return l&limit != 0 }

type limitsKey struct{}

// From returns a context whose requests are exempt from the given limits, and from those that ctx is exempt from.
func From(ctx context.Context, limits Limits) context.Context {
	if limits == 0 {
		return ctx
	}
	return Only(ctx, Of(ctx)|limits)
}

// Only is like From, but drops the exemptions of ctx.
func Only(ctx context.Context, limits Limits) context.Context {
	return context.WithValue(ctx, limitsKey{}, limits)
}

// Of returns the limits that the requests of ctx are exempt from.
func Of(ctx context.Context) Limits {
	limits, _ := ctx.Value(limitsKey{}).(Limits)
	return limits
}
