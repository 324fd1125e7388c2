package memory

import "sync/atomic"

// Tenant is a hash of the application that holds bytes of a Limit. The zero value stands for all
// clients that can't be told apart.
type Tenant uint16

// tenants is how many tenants a Limit tells apart.
const tenants = 4096

// A tenant is guaranteed 1/guaranteedEach of a limit, and all tenants together 1/guaranteedAll.
const (
	guaranteedEach = 16
	guaranteedAll  = 4
)

// A Share is one tenant's use of a Limit. It keeps other tenants from taking all of that limit. A lone
// tenant gets the whole limit, so the bytes that are guaranteed to the others come on top of it.
type Share struct {
	limit *Limit
	held  *atomic.Int64
}

// ShareOf returns the share of the tenant t.
func (l *Limit) ShareOf(t Tenant) Share { return Share{l, &l.byTenant[t%tenants]} }

// Take is like [Limit.Take], but also succeeds if the bytes are guaranteed.
func (s Share) Take(bytes int64) bool {
	s.held.Add(bytes)
	if s.limit.Take(bytes) {
		return true
	}
	if s.Guarantees(0) {
		s.limit.Add(bytes)
		return true
	}
	s.held.Add(-bytes)
	return false
}

// Guarantees reports whether the tenant may hold the given number of further bytes even if the limit is full.
func (s Share) Guarantees(more int64) bool {
	capacity := s.limit.Capacity()
	each := capacity / guaranteedEach
	if s.held.Load()+more > each {
		return false
	}
	all := more
	for t := range s.limit.byTenant {
		all += min(s.limit.byTenant[t].Load(), each)
	}
	return all <= capacity/guaranteedAll
}

// Add reserves the given number of bytes until Release, even if that exceeds the limit.
func (s Share) Add(bytes int64) {
	s.held.Add(bytes)
	s.limit.Add(bytes)
}

// Release frees the given number of bytes.
func (s Share) Release(bytes int64) {
	s.held.Add(-bytes)
	s.limit.Release(bytes)
}
