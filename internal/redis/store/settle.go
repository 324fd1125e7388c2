package store

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
)

const (
	// lookPauseMax bounds the pause between two looks at a lock. With longer ones, newcomers would overtake those who have waited.
	lookPauseMax = 4 * time.Millisecond
	// deadlockAfter is how long a transaction that has locks waits for a younger one before it aborts that one.
	deadlockAfter = 50 * time.Millisecond
)

// insist is take for a step that may meet locks. It waits for them, and settles a transaction that seems dead or deadlocked.
func (s *Store) insist(id group.ID, step group.Step, deadline time.Time) (group.Result, error) {
	hasLocks := step.Kind == group.StepLockMore || step.Kind == group.StepLock && id != step.Transaction.Primary
	for began := clock.Now(); ; {
		result, err := s.take(id, step, deadline)
		if err != nil || !result.Outcome.IsBlocked() {
			return result, err
		}
		s.counters.Waits.Add(1)
		waited := time.Since(began)
		if result.Outcome == group.Overdue || hasLocks && waited > deadlockAfter && step.Transaction.IsOlderThan(result.Holder) {
			if err := s.settle(result.Holder, []group.ID{id}, deadline); err != nil {
				return group.Result{}, withOutcome(err, false)
			}
		} else if !s.pause(rand.N(min(time.Millisecond+waited, lookPauseMax)), deadline) {
			return group.Result{}, errBusy
		}
	}
}

// settle removes the intents that a transaction has in some groups. It aborts the transaction unless that is committed.
func (s *Store) settle(t group.Transaction, ids []group.ID, deadline time.Time) error {
	decision, err := s.take(t.Primary, group.Step{Kind: group.StepDecide, Transaction: t}, deadline)
	if err != nil {
		return err
	}
	s.counters.Settled.Add(1)
	if decision.Outcome == group.Done {
		return s.tell(ids, group.StepFinish, t, deadline)
	}
	return s.tell(ids, group.StepRelease, t, deadline)
}

// tell has each of the groups take the same step of a transaction.
func (s *Store) tell(ids []group.ID, kind group.Kind, t group.Transaction, deadline time.Time) error {
	errs := make([]error, len(ids))
	_ = s.each(len(ids), func(i int) error {
		_, errs[i] = s.take(ids[i], group.Step{Kind: kind, Transaction: t}, deadline)
		return nil // one group that fails must not keep the others locked
	})
	return cmp.Or(errs...)
}

// withCommitted returns a group with the writes of its committed transactions, for listings and backups. It neither waits nor writes.
func (s *Store) withCommitted(id group.ID, g *group.Group) (*group.Group, error) {
	deadline := clock.Now().Add(callWithin)
	var committed []group.Transaction
	hasStaged := false
	for _, in := range g.Intents {
		if len(in.Writes) == 0 {
			continue
		}
		primary, err := s.readGroup(in.Primary, deadline)
		if err != nil {
			return nil, err
		}
		if hasStaged = true; primary.HasCommitted(in.Transaction) {
			committed = append(committed, in.Transaction)
		}
	}
	if !hasStaged {
		return g, nil
	}
	g, err := s.readGroup(id, deadline) // a commit may have been finished and forgotten meanwhile
	if err != nil {
		return nil, err
	}
	for _, t := range committed {
		if in := g.IntentOf(t); in != nil {
			g.Put(in.Writes...)
		}
	}
	return g, nil
}
