package txn

import (
	"time"

	"github.com/ringd/ringd/replica"
)

const (
	// Lease is how long the keys of a transaction's first attempt stay locked if its member dies.
	Lease = 1500 * time.Millisecond
	// leaseMax bounds the lease of later attempts.
	leaseMax = 16 * Lease
	// renewalsPerLease leaves most of a lease for a renewal that is slow, and for clocks that differ.
	renewalsPerLease = 6
)

// beginRenewals has the host renew the lease, however long the next steps or the caller take. The primary must be locked.
func (a *Attempt) beginRenewals() {
	a.stopRenewing = a.host.Repeat(a.stepsAt(a.keys[:1], replica.StepExtend)[0], a.Lease/renewalsPerLease)
}

func (a *Attempt) endRenewals() {
	if a.stopRenewing != nil {
		a.stopRenewing()
		a.stopRenewing = nil
	}
}

// nextLease returns the lease for the attempt after this one, which began with the given lease and was aborted. It doubles if the
// lease may have run out, so that it outlasts even a slow renewal in the end. An earlier abort was about a deadlock.
func (a *Attempt) nextLease(lease time.Duration) time.Duration {
	if a.host.Now().Sub(a.lockedAt) <= lease {
		return lease
	}
	return min(2*lease, leaseMax)
}
