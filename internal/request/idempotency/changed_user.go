package idempotency

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// This file recognises a retry whose user has changed, because accounts were enabled or disabled.

// errUserChanged is no definite refusal, because the first attempt may be the caller's own. That
// attempt's answer is withheld, because it may also be somebody else's.
var errUserChanged = &replica.Error{
	Kind: replica.KindUnknown, MaybeApplied: true, Lasting: true,
	Message: "the same request was sent with this idempotency key before accounts were enabled or disabled, and may have been applied then. " +
		"Don't retry it: read whether it has taken effect",
}

// hasChangedUser reports whether r belongs to this very request, and to a user that the caller may have been.
func (a *keyedAttempt) hasChangedUser(ctx context.Context, r requestReceipt) bool {
	content, err := a.request.content()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(a.formerUsers(ctx, r), func(user string) bool {
		return bytes.Equal(r.Fingerprint, fingerprintOf(a.op.Method, user, content))
	})
}

// formerUsers returns who the caller may have been before accounts were enabled or disabled.
func (a *keyedAttempt) formerUsers(ctx context.Context, r requestReceipt) []string {
	if checks.UserOf(ctx) != "" {
		return []string{""}
	}
	if r.User != "" {
		return []string{r.User}
	}
	// A receipt of release 0.8 does not name its user.
	accounts := a.service.member.State().Accounts
	if accounts == nil || accounts.Enabled {
		return nil
	}
	return slices.Collect(maps.Keys(accounts.Users))
}
