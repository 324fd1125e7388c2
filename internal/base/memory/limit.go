package memory

import (
	"context"
	"sync/atomic"
)

// Limits holds all memory limits of a member, indexed by Kind.
type Limits [Kinds]*Limit

// guaranteedDivisor gives the part of the pool that is guaranteed to each kind but Writes. Even on
// the smallest member, that part holds a topic's largest message.
const guaranteedDivisor = 33

// NewLimits returns the limits of a member with the budget b.
func NewLimits(b Budget) (all Limits) {
	guaranteed := b.Pool / guaranteedDivisor
	common := &sharedPool{bytes: b.Pool - guaranteed*int64(Kinds-1)}
	for k := range Kinds {
		// Every kind except Writes draws from the pool. Writes have memory of their own, so that no stalled
		// client slows them down.
		all[k] = newLimit(k.most(b.Total))
		if k != Writes {
			all[k].guaranteed, all[k].common = guaranteed, common
		}
	}
	return all
}

// Unpooled returns limits that all have the given size and share no pool. They are for code that runs outside a member.
func Unpooled(most int64) (all Limits) {
	for k := range Kinds {
		all[k] = newLimit(most)
	}
	return all
}

// LimitUsage is a snapshot of how much of a Limit is in use.
type LimitUsage struct {
	Bytes int64
	// Full counts the times that the limit was full.
	Full uint64
}

// Use returns the current usage of each limit.
func (all Limits) Use() (use [Kinds]LimitUsage) {
	for k, l := range all {
		use[k] = LimitUsage{Bytes: l.Used(), Full: l.Full()}
	}
	return use
}

// sharedPool is the part of the memory pool that is guaranteed to no limit. Limits borrow from it.
type sharedPool struct {
	bytes    int64
	borrowed atomic.Int64
}

// A Limit counts the bytes of one kind that are in memory. It is safe for concurrent use, and takes no lock.
type Limit struct {
	most int64
	used atomic.Int64
	full atomic.Uint64

	// common is the shared part of the pool, or nil if the limit does not use the pool. Bytes
	// beyond l.guaranteed come from it.
	common     *sharedPool
	guaranteed int64

	// firstWaiter is a semaphore held by the caller of Await at the head of the wait queue. Release
	// wakes that caller by a send on l.released.
	firstWaiter, released chan struct{}

	// byTenant holds the bytes of each Share.
	byTenant [tenants]atomic.Int64
}

func newLimit(most int64) *Limit {
	return &Limit{most: most, firstWaiter: make(chan struct{}, 1), released: make(chan struct{}, 1)}
}

// Most returns the size of the limit in bytes.
func (l *Limit) Most() int64 { return l.most }

// Used returns the number of bytes currently in use.
func (l *Limit) Used() int64 { return l.used.Load() }

// Full returns how often Take, Admits and Fits have found the limit full.
func (l *Limit) Full() uint64 { return l.full.Load() }

// Capacity returns how many bytes may be in use now. That is l.Most(), or less if other limits have
// borrowed from the pool.
func (l *Limit) Capacity() int64 {
	if l.common == nil {
		return l.most
	}
	byOthers := l.common.borrowed.Load() - l.borrowedAt(l.Used())
	return min(l.most, l.guaranteed+max(0, l.common.bytes-byOthers))
}

func (l *Limit) borrowedAt(used int64) int64 { return max(0, used-l.guaranteed) }

// Take counts the bytes of a request as used, until Release. If other requests already use all of
// Capacity, Take counts nothing and returns false.
func (l *Limit) Take(bytes int64) bool {
	if others := l.count(bytes) - bytes; l.countIfFull(bytes == 0 || others < l.Capacity()) {
		return true
	}
	l.count(-bytes)
	return false
}

// Await is like Take, but waits for capacity until ctx ends. Callers are served in the order of
// their arrival.
//
// Only a Release on this limit wakes the caller. Such a Release is certain to come, because the
// caller waits only while others hold bytes of this limit.
func (l *Limit) Await(ctx context.Context, bytes int64) error {
	select {
	case l.firstWaiter <- struct{}{}:
		defer func() { <-l.firstWaiter }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for !l.Take(bytes) {
		select {
		case <-l.released:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Admits reports whether a request that already holds the given number of bytes may proceed. It may
// if all other requests together use less than [Limit.Capacity].
func (l *Limit) Admits(held int64) bool { return l.countIfFull(l.Used()-held < l.Capacity()) }

// Fits reports whether the given number of bytes, added to those in use, would stay within [Limit.Capacity].
func (l *Limit) Fits(bytes int64) bool { return l.countIfFull(l.Used()+bytes <= l.Capacity()) }

// countIfFull increments l.full unless fits is true. It returns fits.
func (l *Limit) countIfFull(fits bool) bool {
	if !fits {
		l.full.Add(1)
	}
	return fits
}

// Add reserves the given number of bytes until Release, even if that exceeds the limit.
func (l *Limit) Add(bytes int64) { l.count(bytes) }

// Release frees the given number of bytes, and wakes a caller of Await, if any.
func (l *Limit) Release(bytes int64) {
	l.count(-bytes)
	select {
	case l.released <- struct{}{}:
	default:
	}
}

// count adds the given amount, which may be negative, to the bytes in use. It returns the new
// total.
func (l *Limit) count(change int64) int64 {
	used := l.used.Add(change)
	if borrowed := l.borrowedAt(used) - l.borrowedAt(used-change); borrowed != 0 && l.common != nil {
		l.common.borrowed.Add(borrowed)
	}
	return used
}

// A Reservation tracks the bytes that one request has reserved from a Limit. It is for requests
// that reserve their bytes in several steps. It is safe for concurrent use.
type Reservation struct {
	Of *Limit
	// For must not change while bytes are reserved.
	For  Tenant
	held atomic.Int64
}

// Held returns the number of bytes that the request has reserved.
func (s *Reservation) Held() int64 { return s.held.Load() }

// Add counts further bytes for the request, and returns its new total. The caller then asks
// [Limit.Admits] whether the request may proceed.
func (s *Reservation) Add(bytes int64) (held int64) {
	s.Of.ShareOf(s.For).Add(bytes)
	return s.held.Add(bytes)
}

// Release frees all reserved bytes. s can then be reused.
func (s *Reservation) Release() {
	if held := s.held.Swap(0); held != 0 {
		s.Of.ShareOf(s.For).Release(held)
	}
}
