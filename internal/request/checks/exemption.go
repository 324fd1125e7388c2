package checks

import (
	"context"
	"math"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
)

type exemptionKey struct{}

// ExemptAdministrator exempts a request from the size limits of stored data, if its caller could
// raise these limits anyway. For any other caller, it returns ctx unchanged.
func ExemptAdministrator(ctx context.Context) context.Context {
	if !CallerOf(ctx).May(account.Need{Action: account.Administer}) {
		return ctx
	}
	return context.WithValue(ctx, exemptionKey{}, true)
}

// IsExempt reports whether ExemptAdministrator has exempted the request.
func IsExempt(ctx context.Context) bool { return ctx.Value(exemptionKey{}) != nil }

// LimitsFor returns the settings against which a request is checked. An exempt request is bounded
// only by the size of its message.
func LimitsFor(ctx context.Context, s state.Settings) state.Settings {
	if IsExempt(ctx) {
		s.KeyBytesMax = math.MaxInt32
		s.ValueBytesMax = math.MaxInt32
		s.MetadataBytesMax = math.MaxInt32
		s.SiblingsMax = math.MaxInt32
	}
	return s
}
