package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// strictRetryRule says whether a write to a strict key may be sent again after an attempt that may
// have been applied. A strict key remembers only its last few writes. If it applied a write twice,
// an overwritten value would come back.
type strictRetryRule uint8

const (
	// resendAlways is for requests that can't change a strict key: reads, and changes of data types.
	resendAlways strictRetryRule = iota
	// resendUnchanged allows retries, and does not mark them as such (WriteOptions.Repeated). It is
	// for expiry changes that are conditional on the key's version. At most one attempt is applied.
	resendUnchanged
	// resendCall is for calls of services. They are never hedged, and their retries are marked
	// (CallRequest.Resent): see call_resend.go.
	resendCall
	// resendNever forbids a retry once an attempt may have been applied. It is for at-most-once
	// service calls, for unconditional writes, and for writes that only require that the key has a
	// value, or has none.
	resendNever
	// resendOnce allows retries of exactly-once writes that have no version condition. That is safe
	// because the key records their request ids, and whether a retry was refused.
	resendOnce
	// resendMatch is for writes that are conditional on a version. A key's versions never repeat, so at
	// most one attempt is applied.
	resendMatch
	// resendTransaction allows retries of transactions that are exactly-once, or conditional on the
	// version of a key that they write. A hedged attempt is not marked as a retry
	// (WriteOptions.Repeated). The mark would ask the member to guarantee that a refused
	// transaction is never applied, which it can't do if the failed condition may become true
	// again.
	resendTransaction
)

// setWrite sets the fields that all attempts of a put or a delete share.
func (h *opHeader) setWrite(s *writeSettings) {
	h.id = s.requestID()
	h.atMostOnce = s.delivery == AtMostOnce
	h.anyOwner = s.delivery != ExactlyOnce
	h.needsStrict = s.ifMatch
	h.repeat = repeatOf(s.delivery)
	h.setAnyValue(s)
	switch {
	case s.needsAnyValue() && s.delivery != ExactlyOnce:
		h.resend, h.repeat = resendNever, repeatNever // a delayed attempt could overwrite a newer value
	case s.ifMatch && len(s.context) > 0 && !s.needsAnyValue():
		// If the caller supplied the request id, this may be a retry of an earlier call, so mark it as one.
		// Exactly-once writes need no mark, because the key records their ids.
		h.resend = resendMatch
		h.repeated = s.id != RequestID{} && s.delivery != ExactlyOnce
	case s.delivery == ExactlyOnce:
		h.resend = resendOnce
	default:
		h.resend = resendNever
	}
}

// hasOnlyContext reports whether the write has a context from [Replaces], and no condition.
func (s *writeSettings) hasOnlyContext() bool { return s.replaces && !s.ifMatch }

// strictnessOnce learns whether a bucket's type is strict, for all writes of one call.
type strictnessOnce struct {
	isKnown, isStrict bool
	err               *Error
}

// matchIfStrict turns a write's [Replaces] into [IfMatch] if the type of b is strict. Members do so
// too, but can't tell an empty context from none, and those of releases up to 0.8 ignore the context.
// The write is then also retried as one with IfMatch.
func (o *strictnessOnce) matchIfStrict(ctx context.Context, b *Bucket, h *opHeader, s *writeSettings) {
	if !s.hasOnlyContext() || h.invalidErr != nil {
		return
	}
	if !o.isKnown {
		var err error
		o.isStrict, err = b.Strict(ctx)
		o.isKnown = true
		if err != nil {
			o.err, _ = errors.AsType[*Error](err)
		}
	}
	switch {
	case o.err != nil:
		h.invalidErr = new(*o.err)
	case o.isStrict:
		s.ifMatch = true
		h.setWrite(s)
	}
}

// checkStrict sets invalidErr of each of ops that needs a strict key, unless its bucket type is
// strict. All ops are for one bucket. Members refuse such writes too, but those of releases up to 0.8
// carry them out as a read and a write, between which others can write.
func (c *Client) checkStrict(ctx context.Context, ops ...operation) {
	var refusal *Error
	for _, op := range ops {
		h := op.head()
		if !h.needsStrict || h.invalidErr != nil {
			continue
		}
		if refusal == nil {
			refusal = c.refusalOfConditions(ctx, h.key.bucketType)
		}
		if refusal == nil {
			return
		}
		h.invalidErr = new(*refusal)
	}
}

// refusalOfConditions returns nil if conditional writes to the bucket type may be sent.
func (c *Client) refusalOfConditions(ctx context.Context, bucketType string) *Error {
	s := c.typeState(bucketType)
	if s.isStrict() || c.local != nil { // an embedded member is of the client's release
		return nil
	}
	if s.isKnown() && bucketType != defaultBucketType {
		s.forget() // the type may have been deleted, and created again as a strict one
	}
	isStrict, err := c.BucketType(bucketType).Strict(ctx)
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if isStrict {
		return nil
	}
	return invalid("bucket_type", fmt.Sprintf(
		`%q is not strict, so a condition or a change of the expiry could miss a concurrent write: use a strict bucket type, which is one that was created with the option "strict"`,
		bucketType))
}

// mayBeApplied reports whether an attempt of a write may have been applied, or may still be.
func (d *requestDriver) mayBeApplied() bool {
	return d.head.write && (d.retryState.maybeApplied || len(d.open) > 0)
}

// mayLaunch reports whether another attempt may be sent now, and sets its options. If that depends
// on whether the bucket type is strict, and the client does not know, mayLaunch starts a lookup.
// When that finishes, the driver calls lookedUp.
func (d *requestDriver) mayLaunch() bool {
	d.head.resent = false
	switch {
	case !d.mayBeApplied():
		d.head.repeated = d.retryState.mayRepeatCall
		return true
	case d.isPlain():
		d.head.resent = d.head.repeat == repeatResent
		return d.mayRepeat()
	case d.typeState.isStrict():
		d.head.repeated = d.head.repeated || d.retryState.needsRepeated(d.head.resend)
		return d.head.resend != resendNever
	case d.lookup == nil:
		d.lookup = d.c.lookUp(d.typeState).done
	}
	return false
}

// needsRepeated reports whether the next attempt must set WriteOptions.Repeated. It is called when
// an earlier attempt is in flight or may have been applied.
func (t *retryState) needsRepeated(rule strictRetryRule) bool {
	if rule == resendOnce || rule == resendTransaction {
		return t.maybeApplied || t.unconfirmed != nil
	}
	return rule == resendMatch || rule == resendCall
}

// isPlain reports whether the key of a write is known not to be strict.
func (d *requestDriver) isPlain() bool {
	return d.head.resend == resendAlways || d.typeState.strictness.Load() == strictnessOff
}

// lookedUp sends the attempt that was waiting to learn whether the bucket type is strict. If that
// lookup failed, it schedules a retry.
func (d *requestDriver) lookedUp(ctx context.Context) {
	d.lookup = nil
	switch {
	case d.retryAt > 0:
	case !d.typeState.isKnown():
		d.retry(actionRetry, &Error{})
	case len(d.open) > 0:
		d.hedge(ctx, d.c.now())
	default:
		d.launch(ctx)
	}
}

// isStuck reports whether the request is a write whose attempts have ended with an unknown outcome, and
// which must not be sent again.
func (d *requestDriver) isStuck() bool {
	if !d.retryState.maybeApplied || len(d.open) > 0 {
		return false
	}
	if d.isPlain() {
		return !d.mayRepeat()
	}
	return d.typeState.isStrict() && d.head.resend == resendNever
}

// stuckError returns the error of a request for which isStuck is true.
func (d *requestDriver) stuckError() *Error {
	if d.retryState.failed == nil && d.head.batchErr != nil {
		d.retryState.failed = d.head.batchErr
		d.attempts = 1
	}
	return d.retryState.finalError()
}

// strictHedgeFactor multiplies the hedge delay for strict keys while the member still answers other
// requests. The delay is longer because a second owner would compete with that member for the key.
// It is finite because the member may be isolated from the other owners.
const strictHedgeFactor = 4

// isOverdue reports whether the newest attempt has been in flight for long enough to justify a
// hedged attempt at another member.
func (d *requestDriver) isOverdue(now time.Duration) bool {
	return now >= d.overdueAt()
}

// overdueAt returns the time at which the newest attempt on a strict key should be hedged, or 0 if
// there is no such attempt. That is at most halfway to the deadline, which leaves time for the next
// owner.
func (d *requestDriver) overdueAt() time.Duration {
	if !d.typeState.isStrict() || len(d.open) == 0 {
		return 0
	}
	began := d.open[len(d.open)-1].began
	return began + min(strictHedgeFactor*d.hedgeDelay(), (d.deadline-began)/2)
}

// nextHedge returns the time at which the driver next considers sending a hedged attempt.
func (d *requestDriver) nextHedge(now time.Duration) time.Duration {
	if at := d.overdueAt(); at > now {
		return min(at, now+d.hedgeDelay())
	}
	return now + d.hedgeDelay()
}

// unknownsMax limits the retries of a write to a strict key that are answered with "outcome
// unknown". A key remembers only its recent writes, and once it has forgotten this one, every retry
// gets that answer.
const unknownsMax = 3

// endedStrict is like retryState.ended, for a request on a strict key. The last argument is true if
// the attempt set WriteOptions.Repeated.
func (t *retryState) endedStrict(err *Error, rule strictRetryRule, repeated bool) retryAction {
	hasOthers := t.maybeApplied || t.inFlight > 1
	switch {
	case err.Code == CodeNotFound && err.Field != "key" && !t.atMostOnce:
		// The bucket type exists, but it is so new that this member has not heard of it.
		err.Code = CodeUnavailable
	case rule == resendOnce && err.refusesAll:
		return t.endedSettled(err)
	case rule == resendOnce && (err.Code == CodePrecondition || err.Code == CodeNotFound) && hasOthers && !repeated:
		return t.endedUnconfirmed(err)
	case rule != resendMatch && rule != resendTransaction:
	case rule == resendTransaction && err.isKeyFull():
		t.final = err // the key has no room for the request id; RunTransaction resends without ExactlyOnce
	case err.Code == CodePrecondition && !err.MaybeApplied && repeated:
		return t.endedSettled(err)
	case err.Code == CodePrecondition && hasOthers && (rule == resendMatch || err.mayBeFinal):
		return t.endedUnconfirmed(err)
	case err.hadNoEffect && repeated && !t.maybeApplied && !t.mayRepeatCall:
		return t.endedWithoutEffect(err)
	case err.Code == CodeUnknown && err.fromMember && err.Needed == 0 && repeated:
		t.unknowns++
		if t.unknowns >= unknownsMax {
			t.final = err
		}
	}
	return t.ended(err)
}

// endedSettled records an error which proves that no attempt of the write was or will be applied.
func (t *retryState) endedSettled(err *Error) retryAction {
	t.inFlight--
	t.final = err
	t.settled = true
	return actionEnd
}

// endedUnconfirmed records that an attempt failed its condition, possibly because another attempt
// of the same write was applied first. It asks for a retry to find out.
func (t *retryState) endedUnconfirmed(err *Error) retryAction {
	t.inFlight--
	t.maybeApplied = t.maybeApplied || err.MaybeApplied
	t.failed = err
	t.unconfirmed = err
	return actionRetry
}

// endedWithoutEffect records that a retry was not applied, which says nothing about the write's
// other attempts. It is called only if no attempt has ended with an unknown outcome, so the
// responses to the other attempts decide whether the write succeeded.
func (t *retryState) endedWithoutEffect(err *Error) retryAction {
	t.inFlight--
	t.failed = cmp.Or(t.failed, err)
	t.final = cmp.Or(t.final, t.unconfirmed)
	switch {
	case t.inFlight > 0:
		return actionWait
	case t.final != nil:
		return actionEnd
	}
	return actionRetry
}

// pickFor is like ringView.pick, but avoids sending a write or a strict request to an owner that is
// suspected of being down, because a write might then end with an unknown outcome. It checks that
// owner with a separate probe instead.
func (v *ringView) pickFor(kind *bucketTypeState, h *opHeader, now time.Duration, tried []*endpoint) *endpoint {
	if e := v.coordinatorOf(h.allKeys); e != nil && len(tried) == 0 && e.health.until.Load() == 0 {
		return e
	}
	if h.write || kind.isStrict() {
		for _, e := range v.ownersOf(h.key) {
			switch {
			case slices.Contains(tried, e):
			case e.health.until.Load() == 0:
				return e
			case e.health.usable(now):
				e.probe()
			}
		}
	}
	return v.pick(h.key, now, tried)
}
