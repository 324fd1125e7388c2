package redis

import (
	"sync"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
)

// ownBytes is the memory that each connection may use outside the budget, so that small commands
// are served even when the budget is exhausted.
const ownBytes = 4 << 10

var errBuffersFull = replica.Errorf(replica.KindOverloaded,
	"large requests and unread replies fill the member's buffers: send less at once, or raise --memory")

// memoryShare is the memory that one connection holds. It is safe for concurrent use.
type memoryShare struct {
	budget *memory.Limit
	mu     struct {
		sync.Mutex
		held   int
		tenant memory.Tenant
	}
}

// setTenant makes the connection's memory count for another user.
func (s *memoryShare) setTenant(t memory.Tenant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.mu.held
	s.addLocked(-held)
	s.mu.tenant = t
	s.addLocked(held)
}

// isGuaranteedLocked reports whether the connection's user gets the bytes even if others fill the budget.
func (s *memoryShare) isGuaranteedLocked(bytes int) bool {
	return s.budget.ShareOf(s.mu.tenant).Guarantees(int64(bytes))
}

// take reserves the given number of bytes, and reports whether the budget allowed it. For fairness,
// a connection may reserve more only while it holds less than the remaining free memory.
func (s *memoryShare) take(bytes int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.held+bytes > ownBytes && !s.budget.Fits(int64(max(s.mu.held, bytes))) && !s.isGuaranteedLocked(bytes) {
		return false
	}
	s.addLocked(bytes)
	return true
}

// takeUrgent is like take, for memory that the connection needs in order to make progress. It may
// overdraw the budget (see mayOverdraw), so it can succeed even if other subsystems have exhausted
// the member's memory pool.
func (s *memoryShare) takeUrgent(bytes int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.held+bytes > ownBytes && !s.mayOverdrawLocked(max(s.mu.held, bytes)) && !s.isGuaranteedLocked(bytes) {
		return false
	}
	s.addLocked(bytes)
	return true
}

// mayOverdraw reports whether the connection may take more bytes than the budget has free right
// now. The total must stay within the budget's fixed maximum, and the other connections alone must
// not have exhausted the budget.
func (s *memoryShare) mayOverdraw(bytes int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mayOverdrawLocked(bytes)
}

func (s *memoryShare) mayOverdrawLocked(bytes int) bool {
	return s.budget.Admits(int64(max(0, s.mu.held-ownBytes))) && s.budget.Used()+int64(bytes) <= s.budget.Most()
}

// force adds bytes to the share without checking the budget. It is for data that is already in
// memory and can't be dropped.
func (s *memoryShare) force(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addLocked(bytes)
}

func (s *memoryShare) release(bytes int) { s.force(-bytes) }

func (s *memoryShare) addLocked(bytes int) {
	switch change := int64(max(s.mu.held+bytes, ownBytes) - max(s.mu.held, ownBytes)); {
	case change > 0:
		s.budget.ShareOf(s.mu.tenant).Add(change)
	case change < 0:
		s.budget.ShareOf(s.mu.tenant).Release(-change)
	}
	s.mu.held += bytes
}
