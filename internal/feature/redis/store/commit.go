package store

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// This file implements locking and committing for Redis transactions. txn.Attempt drives the commit
// protocol, and the code here supplies the keys and values.

// lock locks more keys, and copies their values into the transaction.
func (t *transaction) lock(keys []command.Key) error {
	t.names = byKeyset(keys)
	for id, names := range t.names {
		t.lockedIn[id] = append(t.lockedIn[id], names...)
		if t.copies[id] == nil {
			t.copies[id] = &keyset.Keyset{
				Pages: &keysetPages{store: t.store, id: id, last: paged.PageID{Writer: t.attempt.ID}},
			}
		}
	}
	if len(t.copies) > keysetsMax {
		return errTooManyKeysets
	}
	if t.isHeld() {
		return errHeld
	}
	for _, key := range keys {
		if !t.isLocked[key] {
			t.namesBytes += len(key.Name)
		}
		t.isLocked[key] = true
	}
	if t.namesBytes > keyset.CallBytesMax {
		return errTooManyNames
	}
	t.until = t.began.Add(t.waitTime() + timeFor(len(t.isLocked)) + t.executedFor)
	return t.lockKeysets(strictKeysOf(t.names))
}

// lockKeysets sends the steps that lock keys in the given keysets, or that stage writes there.
func (t *transaction) lockKeysets(keysets []replica.Key) error {
	if sooner := clock.Now().Add(groupWaitMax); t.servesSeveral() && sooner.Before(t.until) {
		defer func(until time.Time) { t.until = until }(t.until)
		t.until = sooner
	}
	return t.attempt.Lock(keysets)
}

// commit applies the transaction's buffered writes, and releases its locks. A read-only transaction
// commits too, to verify that it still holds its locks.
func (t *transaction) commit() error {
	if err := t.memory.grow(t.draft.Growth()); err != nil {
		return err
	}
	if len(t.copies) == 0 {
		return nil
	}
	t.writes = t.draft.Writes()
	if err := t.settleWrites(); err != nil {
		return err
	}
	others := slices.DeleteFunc(strictKeysOf(t.writes), func(k replica.Key) bool { return k == t.attempt.Primary })
	if err := t.lockKeysets(others); err != nil {
		// Staging the writes failed. (Once t.writes is set, Lock also sends each keyset its writes.)
		return err
	}
	if now := clock.Now(); now.After(t.until) { // in a grace period, which may end at any time
		t.until = now
	}
	t.until = t.until.Add(commitOverrun)
	switch err := t.attempt.Commit(others); {
	case errors.Is(err, txn.ErrRefused):
		return t.refusal
	case err != nil && !errors.Is(err, txn.ErrUnfinished):
		// ErrUnfinished counts as success: the transaction has committed, so all readers will see its
		// writes.
		return err
	}
	t.counters.Transactions.Add(1)
	return nil
}

const (
	// copiedBytesMax limits the total size of the large values that a transaction copies to keys with
	// another hash tag, as RENAME and COPY may do.
	copiedBytesMax = 256 << 20
	// pagedPerSecond is the assumed rate of page writes, in bytes per second. It is used to extend the
	// deadline of a transaction that writes large values.
	pagedPerSecond = 2 << 20
)

var errTooMuchToCopy = replica.Errorf(replica.KindInvalid,
	"too much data: at most %d MiB can be renamed, moved or copied to keys with another {tag}: give both keys the same tag",
	copiedBytesMax>>20)

// settleWrites stores the transaction's large values in pages. Nothing references these pages yet,
// but their ids identify the transaction, and the garbage collector keeps them while that
// transaction holds a lock in their keyset.
func (t *transaction) settleWrites() error {
	copied, written := 0, 0
	for id, writes := range t.writes {
		copied += t.copies[id].BytesToCopy(writes)
		written += keyset.SizeOf(writes)
	}
	if copied > copiedBytesMax {
		return errTooMuchToCopy
	}
	// The owners check the quotas too, but by then the pages would be stored, and count until they are collected.
	if err := t.draft.CheckQuotas(t.member.CheckQuota); err != nil && !t.takesJobs() {
		return err
	}
	t.until = t.until.Add(time.Second * time.Duration((copied+written)/pagedPerSecond))
	t.usePagesUntil(t.renewed(t.until), nil)
	for id, writes := range t.writes {
		g := t.copies[id]
		p := g.Pages.(*keysetPages)
		p.contentType = contentTypeFor(t.takesJobs())
		settled, err := g.SettleWrites(writes)
		err = cmp.Or(err, p.await())
		if mayStayUnsettled(err, copied == 0) {
			// Disks are full: send the writes inline; the owner rejects any that add data.
			settled, err = keyset.Detached(writes), nil
		}
		t.writes[id] = settled
		if err != nil {
			return err
		}
	}
	return nil
}

// usePagesUntil sets the deadline for page I/O in all keysets that the transaction has locked, and
// the reservation to which loaded pages are charged.
func (t *transaction) usePagesUntil(deadline time.Time, memory *memoryReservation) {
	for _, g := range t.copies {
		p := g.Pages.(*keysetPages)
		p.until, p.memory = deadline, memory
	}
}

func strictKeysOf[V any](keysets map[keyset.ID]V) []replica.Key {
	keys := make([]replica.Key, len(keysets))
	for i, id := range slices.SortedFunc(maps.Keys(keysets), keyset.ID.Compare) {
		keys[i] = id.Key()
	}
	return keys
}

// Take implements txn.Host. It sends steps of the commit protocol to the owners, after filling in
// the Redis keys to lock or write. It stores the values of newly locked keys in t.copies.
func (t *transaction) Take(steps []txn.Step) []txn.StepResult {
	if steps[0].Transaction.ID != t.attempt.ID {
		return t.txnHost.Take(steps)
	}
	results, answers := t.takeAll(steps, t.complete)
	if t.writes == nil {
		t.copyLocked(steps, results, answers)
	} else if err := answers[0].Err; steps[0].Kind == replica.StepCommit && err != nil && !txn.MayBeApplied(err) {
		// The commit definitely failed. Report it as refused, so that the attempt releases all its locks.
		t.refusal = err
		answers[0].Err = nil
		answers[0].Outcome = replica.OutcomeRefused
	}
	isCommitted := steps[0].Kind == replica.StepCommit && answers[0].Err == nil && answers[0].Outcome == replica.OutcomeDone
	if isCommitted && t.group != nil {
		t.group.succeed()
	}
	return answers
}

func (t *transaction) complete(s *txn.Step) keyset.Step {
	step, id := stepOf(s), keyset.At(s.Key)
	switch {
	case t.writes == nil:
		step.Names = t.names[id]
	case s.Kind == replica.StepExtend:
		step.Kind = keyset.StepStage
		step.Entries = t.writes[id]
		step.TakesJobs = t.takesJobs()
	case s.Kind == replica.StepCommit:
		step.Entries = t.writes[id]
		step.TakesJobs = t.takesJobs()
	}
	return step
}

// takesJobs reports whether the transaction only takes jobs from queues. Its writes may then use
// the disk space reserved for deletions, even if they grow a key.
func (t *transaction) takesJobs() bool {
	return t.group == nil && keyset.OnlyTakeJobs(t.step.Commands)
}

// copyLocked copies the keys that the steps have just locked into t.copies. If that fails for
// steps[i], it sets answers[i].Err.
func (t *transaction) copyLocked(steps []txn.Step, results []keyset.Result, answers []txn.StepResult) {
	var unread []int
	keep := func(i int, entries []keyset.Entry) error {
		t.copies[keyset.At(steps[i].Key)].Put(entries...)
		answers[i].Err = cmp.Or(answers[i].Err, t.memory.grow(keyset.SizeOf(entries)))
		return answers[i].Err
	}
	for i, r := range results {
		if r.Outcome == keyset.Unread {
			unread = append(unread, i)
		} else if keep(i, r.Entries) != nil {
			return
		}
	}
	_ = t.each(len(unread), func(n int) error {
		i := unread[n]
		entries, err := t.readLocked(keyset.At(steps[i].Key))
		answers[i].Err = err
		if err != nil {
			return err
		}
		return keep(i, entries)
	})
}

// readLocked reads the keys that were just locked in a keyset. It does not check that the locks are
// still held, because the commit fails if they were lost.
func (t *transaction) readLocked(id keyset.ID) (_ []keyset.Entry, err error) {
	defer paged.Catch(&err)
	g, err := t.readKeyset(id, t.until)
	if err != nil {
		return nil, err
	}
	return g.EntriesOf(t.names[id]), nil
}
