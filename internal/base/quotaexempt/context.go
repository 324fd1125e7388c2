// Package quotaexempt marks a member's own writes that storage quotas must not refuse. The mark
// passes through the local client, but not through the network, so no other client can set it.
package quotaexempt

import "context"

type exemptionKey struct{}

// Mark returns a context whose writes are exempt from quotas.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, exemptionKey{}, true) }

// IsMarked reports whether ctx comes from Mark.
func IsMarked(ctx context.Context) bool { return ctx.Value(exemptionKey{}) != nil }
