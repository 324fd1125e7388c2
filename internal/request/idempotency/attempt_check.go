package idempotency

import (
	"context"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// This file validates a request before its idempotency key is recorded. No attempt can be in flight
// at that point, so a refusal is definite.

// checkForm returns an error if the request is malformed. It leaves all other errors to the
// operation, and sets a.write or a.primary.
func (a *keyedAttempt) checkForm(ctx context.Context) error {
	s := a.service
	id := checks.NewRequestID()
	w, primary, err := s.translator.Translate(ctx, a.request.copyWithID(id[:]).Message, id)
	a.primary = primary
	if t, ok := s.member.State().BucketType(w.Key.Type); ok && err == nil {
		a.write = w
		_, err = replica.Resolve(t, w.Options)
	}
	if err != nil && replica.KindOf(err) == replica.KindInvalid {
		return err
	}
	return nil
}

// neverWrites reports whether the request is a deletion that requires the key to have no value. No
// attempt of such a request has an effect.
func (a *keyedAttempt) neverWrites() bool { return a.write.Delete && a.write.IfAbsent }

// checksConditionFirst reports whether a write's condition must be evaluated before the first
// attempt and recorded in the idempotency receipt. Unless the key is strict (linearizable), there
// is no way to tell afterwards whether the condition held.
func (a *keyedAttempt) checksConditionFirst() bool {
	isConditionalOnce := a.request.isOnce() && a.write.HasCondition() && !a.neverWrites()
	return isConditionalOnce && !a.service.check.IsStrict(a.target.Type) && a.service.member.State().KeepsOutcomes()
}

// withConditionChecked evaluates the request's condition against the stored value. It returns r, a
// new idempotency receipt, with the result recorded in it.
func (a *keyedAttempt) withConditionChecked(ctx context.Context, r requestReceipt) (requestReceipt, error) {
	s := a.service
	found, err := a.readTarget(ctx)
	if err != nil || keyio.RemembersRequest(found.Object, causal.RequestID(r.ID)) {
		// The receipt is new, so if the key already knows the request id, an attempt was applied
		// before the cluster was upgraded to keep receipts. Skip the condition, which that very
		// attempt may have made false.
		return r, err
	}
	hasExpired := found.Object.WithoutTombstones().HasExpired(s.check.ExpiredBy())
	unmet := quorum.CheckCondition(&a.write, found.Object, s.check.Visible(a.target, found.Object), hasExpired)
	if unmet != nil {
		return r.refused(unmet.Error(), true), nil
	}
	replaced := a.write.Context
	replaced.Seen = replaced.Seen.Join(found.Context.Seen)
	r.HasHeld = true
	r.Context = s.check.Seal(a.target, replaced)
	return r, nil
}

// keepsLaterValues reports whether retrying the write without its condition would preserve any
// values that others have written since the first attempt.
func (a *keyedAttempt) keepsLaterValues(ctx context.Context) bool {
	if t, _ := a.service.member.State().BucketType(a.target.Type); !t.LastWriteWins {
		return true
	}
	found, err := a.readTarget(ctx)
	return err == nil && !a.service.check.Visible(a.target, found.Object).Live()
}

func (a *keyedAttempt) readTarget(ctx context.Context) (quorum.Result, error) {
	options := replica.Options{R: replica.Quorum, Sloppy: replica.Off, Timeout: a.stepEnd().Left()}
	return a.service.member.Get(ctx, replica.Get{Key: a.target, Options: options})
}

// isDueToCondition reports whether a write was refused because its condition has failed, or has lost a race.
func isDueToCondition(err error) bool {
	kind := replica.KindOf(err)
	return kind == replica.KindPrecondition || kind == replica.KindAborted
}
