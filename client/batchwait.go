package client

import (
	"context"
	"slices"
)

// If the client gave up on a slow call of a batch, the writes that it must not send again would have an unknown outcome. So such
// a call gets all the time that is left, as long as its member answers probes.

// hasLastAttempt reports whether one of ops may be a write that must not be sent again.
func hasLastAttempt(kind *typeState, ops []operation) bool {
	strictness := kind.strictness.Load()
	return slices.ContainsFunc(ops, func(op operation) bool {
		h := op.head()
		return h.resend == resendNever && strictness != strictnessOff || h.repeat == repeatNever
	})
}

// keepsWaitingFor reports whether the overdue call of p, which has ops, gets more time.
func (c *Client) keepsWaitingFor(ctx context.Context, p *part, ops []operation) bool {
	ctx, cancel := context.WithTimeout(ctx, probePatience*c.config.AttemptAfter)
	defer cancel()
	if hasLastAttempt(p.kind, ops) && !p.kind.isKnown() {
		select {
		case <-c.lookUp(p.kind).done:
		case <-ctx.Done():
			return false
		}
	}
	return hasLastAttempt(p.kind, ops) && p.to.ping(ctx) == nil
}
