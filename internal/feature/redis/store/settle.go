package store

import (
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/replica/txn"
)

// takeWhenUnlocked executes a step on a Redis keyset, like s.take, but waits and retries
// while a transaction's lock blocks the step. It clears the lock if that transaction has ended or
// appears dead.
func (s *Store) takeWhenUnlocked(id keyset.ID, step keyset.Step, deadline time.Time) (keyset.Result, error) {
	return s.takeUnlessAbandoned(func() bool { return false }, id, step, deadline)
}

// takeUnlessAbandoned is like takeWhenUnlocked, but gives up after a wait if isAbandoned reports
// true.
func (s *Store) takeUnlessAbandoned(
	isAbandoned func() bool, id keyset.ID, step keyset.Step, deadline time.Time,
) (keyset.Result, error) {
	var w txn.Waiter
	for {
		result, err := s.take(id, step, deadline)
		if err != nil || !result.Outcome.IsBlocked() {
			return result, err
		}
		s.counters.Waits.Add(1)
		if err := w.Wait(txnHost{s, deadline}, txn.BlockingLock{Key: id.Key(), Holder: result.Holder}); err != nil {
			return keyset.Result{}, err
		}
		if isAbandoned() {
			return keyset.Result{}, errAbandoned
		}
	}
}

// withCommitted returns the keyset including the staged writes of transactions that have committed
// but are not yet applied to it. Listings and backups use it. It does not wait for locks, and
// stores nothing.
func (s *Store) withCommitted(id keyset.ID, g *keyset.Keyset) (_ *keyset.Keyset, err error) {
	defer paged.Catch(&err)
	deadline := clock.Now().Add(s.callTime())
	var committed []uint64
	hasStaged := false
	for _, in := range g.Ledger.Intents {
		if len(in.Claim.Writes) == 0 {
			continue
		}
		primary := s.readLedger(keyset.At(in.Primary), deadline)
		if primary.Err != nil {
			return nil, primary.Err
		}
		hasStaged = true
		if primary.CommitOf(in.ID) != nil {
			committed = append(committed, in.ID)
		}
	}
	if !hasStaged {
		return g, nil
	}
	// Reread: a transaction may have applied its writes and deleted its commit record meanwhile.
	g, err = s.readKeyset(id, deadline)
	if err != nil {
		return nil, err
	}
	for _, t := range committed {
		if in := g.Ledger.IntentOf(t); in != nil {
			g.Put(in.Claim.Writes...)
		}
	}
	return g, nil
}
