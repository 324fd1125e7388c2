package store

import (
	"maps"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// Tidy cleans up abandoned transactions at the given ringd keys, which store Redis keysets.
// See txn.Waiter.Tidy.
func (s *Store) Tidy(w *txn.Waiter, keys []replica.Key, deadline time.Time) (isTidy bool, err error) {
	if !s.calls.Enter() {
		return false, errStopping
	}
	defer s.calls.Leave()
	return w.Tidy(cleanupHost{txnHost{s, deadline}}, keys)
}

// A cleanupHost is the txn.Host that Tidy uses. For a while, it skips a committed transaction over
// many keysets, because the coordinator may still be applying its writes. That takes seconds, during
// which the cleanup at every owner would otherwise duplicate the work.
type cleanupHost struct{ txnHost }

// leftAloneMax is the longest time for which Tidy leaves a large committed transaction to its
// coordinator. If the coordinator has died, even the largest transaction can then still be
// completed within ten seconds.
const leftAloneMax = 3 * time.Second

func (t cleanupHost) ReadLedgers(keys []replica.Key) []txn.LedgerResult {
	results := t.txnHost.ReadLedgers(keys)
	for i, result := range results {
		for _, c := range result.Commits {
			n := len(c.Others)
			if n > parallelMax && t.largeCommits.ageOf(c.ID) < min(txn.Lease+timeFor(n), leftAloneMax) {
				results[i] = txn.LedgerResult{Err: txn.ErrBusy}
			}
		}
	}
	return results
}

// firstSeenTimes remembers when transactions were first seen. It is safe for concurrent use.
type firstSeenTimes struct {
	mu struct {
		sync.Mutex
		first map[uint64]time.Time
	}
}

func (s *firstSeenTimes) ageOf(id uint64) time.Duration {
	const keptFor = 10 * sweepAgainAfter
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Now()
	if first, isKnown := s.mu.first[id]; isKnown {
		return now.Sub(first)
	}
	if s.mu.first == nil {
		s.mu.first = make(map[uint64]time.Time)
	}
	maps.DeleteFunc(s.mu.first, func(_ uint64, first time.Time) bool { return now.Sub(first) > keptFor })
	s.mu.first[id] = now
	return 0
}
