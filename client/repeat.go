package client

import (
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica/causal"
)

// This file decides whether a write is sent again after an attempt that may have been applied, or
// may still be. It is about keys that are not strict; strict.go has the rules for the others.
// DESIGN.md has the reasons.

// plainRetryRule says whether a request for a non-strict key can be retried without taking effect
// twice.
type plainRetryRule uint8

const (
	// repeatFreely allows any number of retries. It is for reads and exactly-once writes.
	repeatFreely plainRetryRule = iota
	// repeatResent allows one retry, which sets WriteOptions.Resent so that members keep the first
	// attempt from taking effect as well.
	repeatResent
	// repeatNever is for writes that could take effect twice if they were retried.
	repeatNever
)

// repeatOf returns the retry rule for a write with the delivery mode d. For an update of a data
// type, the caller also passes its changes.
func repeatOf(d Delivery, changes ...*ringdv1.Change) plainRetryRule {
	rule := repeatResent
	if len(changes) > 1 {
		rule = repeatNever // members can deduplicate an at-least-once retry only if it has one change
	}
	for _, c := range changes {
		switch c.GetChange().(type) {
		case *ringdv1.Change_Add, *ringdv1.Change_Remove, *ringdv1.Change_Assign:
		case *ringdv1.Change_Increment, *ringdv1.Change_Enable, *ringdv1.Change_Observe:
			rule = repeatNever
		default: // a Clear stores no request id, so a retry can't be recognized, even with ExactlyOnce
			return repeatNever
		}
	}
	if d == ExactlyOnce {
		return repeatFreely
	}
	return rule
}

// mayRepeat reports whether a write to a non-strict key may be retried although an earlier attempt
// may have been applied.
func (d *requestDriver) mayRepeat() bool {
	if d.head.repeat == repeatResent {
		return !d.retryState.isResendRefused && d.openResent() < 0 && isTimestamped(d.head.id)
	}
	return d.head.repeat == repeatFreely
}

// isTimestamped reports whether id may begin with the time at which it was generated. Members refuse
// a resent write with any other id, such as the hash that an import uses, and blame the client's clock.
func isTimestamped(id RequestID) bool {
	const year = 365 * 24 * time.Hour
	return time.Since(causal.RequestID(id).Time()).Abs() < year
}

// openResent returns the index in d.open of the in-flight attempt that is marked as a retry
// (WriteOptions.Resent), or -1 if there is none.
func (d *requestDriver) openResent() int {
	return slices.IndexFunc(d.open, func(a *requestAttempt) bool { return a.resent })
}

// awaitResent is called with the response of a successful attempt. It reports whether the response
// must be held back until a retry that is still in flight has ended. Otherwise that retry could be
// applied after the caller's next write.
func (d *requestDriver) awaitResent(response *ringdv1.PipelineResponse) bool {
	i := d.openResent()
	if i < 0 || d.withdraw(i) {
		return false
	}
	d.retryState.inFlight--
	d.retryState.maybeApplied = true
	d.acknowledged = response
	d.retryAt = 0
	d.hedgeAt = 0
	return true
}

// withdraw cancels the attempt d.open[i] if it has not been sent yet, and reports whether it did.
func (d *requestDriver) withdraw(i int) bool {
	if !d.open[i].endpoint.withdraw(d.open[i]) {
		return false
	}
	d.open = slices.Delete(d.open, i, i+1)
	d.retryState.abandoned(false)
	return true
}

// isLastAttempt reports whether the next attempt is the last chance for the write: if it gets no
// answer, retrying would be unsafe.
func (d *requestDriver) isLastAttempt() bool {
	if d.typeState.isStrict() {
		return d.head.resend == resendNever && !d.head.atMostOnce
	}
	if d.head.resent {
		return true
	}
	return d.head.repeat == repeatNever && !d.head.atMostOnce
}
