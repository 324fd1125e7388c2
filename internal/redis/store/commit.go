package store

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
)

// This file has the messages of a transaction. The model in internal/testing/model/redis explores their order.

// lock locks further keys, and copies them. The first group becomes the primary, and is locked before all others.
func (t *transaction) lock(keys []command.Key) error {
	names := byGroup(keys)
	ids := slices.SortedFunc(maps.Keys(names), group.ID.Compare)
	groups := len(t.copies)
	for _, id := range ids {
		if t.copies[id] == nil {
			groups++
		}
	}
	if groups > groupsMax {
		return errTooManyGroups
	}
	for _, key := range keys {
		t.isLocked[key] = true
	}
	t.Lease, t.deadline = leaseMin+t.lastTook+timeFor(len(t.isLocked)), t.began.Add(callWithin+timeFor(len(t.isLocked)))
	if len(t.copies) == 0 && len(ids) > 0 {
		t.Primary = ids[0]
		if err := t.lockGroups(ids[:1], names); err != nil {
			return err
		}
		ids = ids[1:]
	}
	return t.lockGroups(ids, names)
}

func (t *transaction) lockGroups(ids []group.ID, names map[group.ID][]string) error {
	kinds := make([]group.Kind, len(ids))
	for i, id := range ids {
		if kinds[i] = group.StepLockMore; t.copies[id] == nil {
			kinds[i], t.copies[id] = group.StepLock, new(group.Group)
		}
	}
	return t.store.each(len(ids), func(i int) error {
		id := ids[i]
		result, err := t.take(id, group.Step{Kind: kinds[i], Names: names[id]})
		if err != nil {
			return err
		}
		if result.Outcome == group.Unread {
			g, err := t.store.readGroup(id, t.deadline)
			if err != nil {
				return err
			}
			result.Entries = g.EntriesOf(names[id]) // if the locks are lost by now, the commit fails
		}
		t.copies[id].Put(result.Entries...)
		return t.memory.raise(group.SizeOf(result.Entries))
	})
}

// take takes a step of the transaction.
func (t *transaction) take(id group.ID, step group.Step) (group.Result, error) {
	step.Transaction = t.Transaction
	result, err := t.store.insist(id, step, t.deadline)
	if err == nil && result.Outcome == group.Aborted {
		err = errAborted
	}
	return result, err
}

// commit carries out the writes, and removes the locks. Even without writes, only the primary can tell that all locks have held.
func (t *transaction) commit(writes map[group.ID][]group.Entry) error {
	if len(t.copies) == 0 {
		return nil
	}
	written := t.withoutPrimary(slices.Collect(maps.Keys(writes)))
	if err := t.store.each(len(written), func(i int) error {
		_, err := t.take(written[i], group.Step{Kind: group.StepStage, Entries: writes[written[i]]})
		return err
	}); err != nil {
		return t.abandon(err)
	}
	switch _, err := t.take(t.Primary, group.Step{Kind: group.StepCommit, Entries: writes[t.Primary], Others: written}); {
	case mayBeApplied(err):
		t.store.spawn(func() { _ = t.store.settle(t.Transaction, t.others(), t.later()) })
		return err
	case err != nil:
		return t.abandon(err)
	}
	t.store.counters.Transactions.Add(1)
	// The transaction is committed. Whoever meets an intent that is left finishes it.
	if t.store.tell(t.others(), group.StepFinish, t.Transaction, t.deadline) == nil && len(written) > 0 {
		t.store.spawn(func() { _ = t.store.tell([]group.ID{t.Primary}, group.StepForget, t.Transaction, t.later()) })
	}
	return nil
}

// abandon removes the locks of a transaction that will never commit, and returns the error for its caller.
func (t *transaction) abandon(cause error) error {
	release := func() {
		_ = t.store.tell(slices.Collect(maps.Keys(t.copies)), group.StepRelease, t.Transaction, t.later())
	}
	t.store.spawn(release)
	if errors.Is(cause, errAborted) {
		return cause
	}
	return withOutcome(cause, false)
}

func (t *transaction) others() []group.ID {
	return t.withoutPrimary(slices.Collect(maps.Keys(t.copies)))
}

func (t *transaction) withoutPrimary(ids []group.ID) []group.ID {
	return slices.DeleteFunc(ids, func(id group.ID) bool { return id == t.Primary })
}

// later returns the deadline for work that goes on after the answer.
func (t *transaction) later() time.Time { return clock.Now().Add(callWithin + timeFor(len(t.copies))) }
