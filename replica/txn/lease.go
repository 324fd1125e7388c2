package txn

import (
	"time"

	"github.com/ringd/ringd/replica"
)

const (
	// Lease is how long the keys of a transaction's first attempt stay locked if its member dies.
	Lease = 1500 * time.Millisecond
	// leaseMax caps the lease, which may double each time a transaction is retried.
	leaseMax = 16 * Lease
	// renewalsPerLease is how often a lease is renewed within its duration. Most of the lease remains
	// as a margin for slow renewals and clock skew.
	renewalsPerLease = 6
)

// beginRenewals starts renewing the transaction's lease in the background, so that slow steps or a
// slow caller don't let it expire. The key that records the commit decision (the primary) must
// already be locked.
func (a *Attempt) beginRenewals() {
	a.stopRenewing = a.host.Repeat(a.stepsAt(a.keys[:1], replica.StepExtend)[0], a.Lease/renewalsPerLease)
}

func (a *Attempt) endRenewals() {
	if a.stopRenewing != nil {
		a.stopRenewing()
		a.stopRenewing = nil
	}
}

// nextLease returns the lease for the retry of this aborted attempt, which began with the given
// lease. If that lease may have expired, it is doubled, so that it eventually outlasts even slow
// renewals. Otherwise the abort broke a deadlock, and the lease stays the same.
func (a *Attempt) nextLease(lease time.Duration) time.Duration {
	if a.host.Now().Sub(a.lockedAt) <= lease {
		return lease
	}
	return min(2*lease, leaseMax)
}
