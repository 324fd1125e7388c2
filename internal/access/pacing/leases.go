package pacing

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/clock"
)

// leaseRequestsMax bounds the requests for one lease that pass the rates in a second. Further ones are
// ordinary requests. A lease with the shortest TTL needs four renewals.
const leaseRequestsMax = 10

// leaseSeed is for the hashes of leases. Their names are not checked yet, and may be of any size.
var leaseSeed = maphash.MakeSeed()

// leaseAllowance counts the requests for leases that have passed the rates in the current second. The
// zero value is ready for use.
type leaseAllowance struct {
	sync.Mutex
	ends    time.Time
	byLease map[uint64]int
}

// take reports whether the request t may pass the rates, and counts it if so.
func (a *leaseAllowance) take(t admission.Ticket) bool {
	lease := maphash.Comparable(leaseSeed, [...]string{t.User, t.BucketType, t.Bucket, t.Lease})
	a.Lock()
	defer a.Unlock()
	if now := clock.Now(); !now.Before(a.ends) {
		a.ends = now.Add(time.Second)
		a.byLease = make(map[uint64]int)
	}
	if a.byLease[lease] >= leaseRequestsMax {
		return false
	}
	a.byLease[lease]++
	return true
}
