package redis

import (
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/replica"
)

// ownBytes is what a connection may hold outside the budget. So small commands are served while others have taken it all.
const ownBytes = 4 << 10

var errNoRoom = replica.Errorf(replica.KindOverloaded, "large requests and unread replies fill the member's buffers: send less at once, or raise --memory")

// budget is the memory that all connections share.
type budget struct{ free atomic.Int64 }

func (b *budget) has(bytes int) bool { return int64(bytes) <= b.free.Load() }

// share is the memory that one connection holds. It is safe for concurrent use.
type share struct {
	budget *budget
	mu     struct {
		sync.Mutex
		held int
	}
}

// take adds bytes to the share if there is room. A share grows only while it is smaller than what is free.
func (s *share) take(bytes int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.held+bytes > ownBytes && !s.budget.has(max(s.mu.held, bytes)) {
		return false
	}
	s.addLocked(bytes)
	return true
}

// force adds bytes that are in memory already, and can't be given up.
func (s *share) force(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addLocked(bytes)
}

func (s *share) release(bytes int) { s.force(-bytes) }

func (s *share) addLocked(bytes int) {
	if change := max(s.mu.held+bytes, ownBytes) - max(s.mu.held, ownBytes); change != 0 {
		s.budget.free.Add(-int64(change))
	}
	s.mu.held += bytes
}
