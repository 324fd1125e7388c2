package pacing

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/clock"
)

// These bound the requests for leases that pass the rates in one second. Further ones are ordinary requests.
const (
	// leaseRequestsMax is for one lease. A lease with the shortest TTL needs four renewals.
	leaseRequestsMax = 10
	// holderRequestsMax is for all leases of a holder. It allows for 1,250 locks with the default TTL.
	holderRequestsMax = 500
)

// leaseSeed is for the hashes of leases. Their names are not checked yet, and may be of any size.
var leaseSeed = maphash.MakeSeed()

// leaseHolder is a user or, without accounts, a bucket type.
type leaseHolder struct{ user, bucketType string }

// leaseAllowance counts the requests for leases that have passed the rates in the current second. The
// zero value is ready for use.
type leaseAllowance struct {
	sync.Mutex
	ends     time.Time
	byHolder map[leaseHolder]int
	byLease  map[uint64]int
}

// take reports whether the request t may pass the rates, and counts it if so.
func (a *leaseAllowance) take(t admission.Ticket) bool {
	lease := maphash.Comparable(leaseSeed, [...]string{t.User, t.BucketType, t.Bucket, t.Lease})
	holder := leaseHolder{user: t.User}
	if t.User == "" {
		holder.bucketType = t.BucketType
	}
	a.Lock()
	defer a.Unlock()
	if now := clock.Now(); !now.Before(a.ends) {
		a.ends = now.Add(time.Second)
		a.byHolder = make(map[leaseHolder]int)
		a.byLease = make(map[uint64]int)
	}
	if a.byLease[lease] >= leaseRequestsMax || a.byHolder[holder] >= holderRequestsMax {
		return false
	}
	a.byLease[lease]++
	a.byHolder[holder]++
	return true
}
