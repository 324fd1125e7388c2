package importing

import (
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
)

// itemTracker tracks which items are done, and blocks the reader while too many bytes are in flight.
// Items are numbered consecutively, but items that an earlier run has stored are never admitted.
type itemTracker struct {
	mu struct {
		sync.Mutex
		// through is a watermark: all items up to this number are done. Invariant: mu.ahead does not
		// contain the next number.
		through int64
		// These fields track items by number, with their checksums:
		//   - ahead holds the items above mu.through, which were done out of order.
		//   - failed holds the failed items. One from an earlier run has checksum 0 until it is retried.
		//   - sum is the total of the checksums up to mu.through.
		ahead, failed map[int64]uint64
		sum           uint64
		// failedOf maps each key to the numbers of its items that failed in this run. It is used only if
		// later items overwrite earlier items with the same key. Invariant: all these numbers are also in
		// mu.failed.
		failedOf map[keyHash][]int64
		// frozen is the snapshot taken when the number of failed items reached journalFailuresMax. Once it
		// is set, the saved progress no longer advances.
		frozen *progressSnapshot
		bytes  int
		closed bool
	}
	hasCapacity *sync.Cond
	// replaces is true if a later item overwrites an earlier item with the same key.
	replaces bool
}

// keyHash is a fixed-size substitute for a key. A failed item's key may be arbitrarily long.
type keyHash [sha256.Size]byte

// progressSnapshot is the progress that is saved in a journal.
type progressSnapshot struct {
	through int64
	failed  []int64
	sum     uint64
}

func newItemTracker(j *Journal, replaces bool) *itemTracker {
	l := &itemTracker{replaces: replaces}
	l.hasCapacity = sync.NewCond(&l.mu)
	l.mu.ahead = make(map[int64]uint64)
	l.mu.failed = make(map[int64]uint64)
	l.mu.failedOf = make(map[keyHash][]int64)
	if j != nil {
		l.mu.through = j.state.Through
		l.mu.sum = j.state.Sum
		for _, n := range j.state.Failed {
			l.mu.failed[n] = 0
		}
	}
	return l
}

// done reports whether an earlier run stored the item with the given number.
func (t *itemTracker) done(number int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, failed := t.mu.failed[number]
	return number <= t.mu.through && !failed
}

// admit blocks until an item of the given size may be put in flight, or until close is called. The
// caller must later call finish or drop for the item.
func (t *itemTracker) admit(number int64, size int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for !t.mu.closed {
		tooManyBytes := t.mu.bytes > 0 && t.mu.bytes+size > bytesInFlightMax
		tooFarAhead := number > t.mu.through+aheadMax
		if !tooManyBytes && !tooFarAhead {
			break
		}
		t.hasCapacity.Wait()
	}
	t.mu.bytes += size
}

// finish records that an item was stored or left out, or that it failed permanently.
func (t *itemTracker) finish(item Item, stored bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	number := item.Number
	t.mu.bytes -= item.Size
	if stored {
		delete(t.mu.failed, number)
	} else {
		t.failLocked(item)
	}
	if number > t.mu.through {
		t.mu.ahead[number] = item.checksum
	} else {
		t.mu.sum += item.checksum
	}
	for {
		checksum, ok := t.mu.ahead[t.mu.through+1]
		if !ok {
			break
		}
		t.mu.through++
		t.mu.sum += checksum
		delete(t.mu.ahead, t.mu.through)
	}
	t.hasCapacity.Broadcast()
}

func (t *itemTracker) failLocked(item Item) {
	number, key := item.Number, item.Entry.ID()
	if len(t.mu.failed) >= journalFailuresMax && t.mu.frozen == nil {
		s := t.snapshotLocked()
		t.mu.frozen = &s
	}
	t.mu.failed[number] = item.checksum
	if t.replaces && t.mu.frozen == nil && key != "" {
		hash := keyHash(sha256.Sum256([]byte(key)))
		t.mu.failedOf[hash] = append(t.mu.failedOf[hash], number)
	}
}

// replace records that an item with the given key was stored. If later items overwrite earlier
// ones, it forgets the key's earlier failures, because a resumed import would retry those items and
// overwrite the newer value.
func (t *itemTracker) replace(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.mu.failedOf) == 0 {
		return
	}
	hash := keyHash(sha256.Sum256([]byte(key)))
	for _, number := range t.mu.failedOf[hash] {
		delete(t.mu.failed, number)
	}
	delete(t.mu.failedOf, hash)
}

// drop releases the bytes of an admitted item that was abandoned. The item is not done, so the
// saved progress never advances past it.
func (t *itemTracker) drop(size int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.bytes -= size
	t.hasCapacity.Broadcast()
}

// close unblocks all calls of admit.
func (t *itemTracker) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.closed = true
	t.hasCapacity.Broadcast()
}

func (t *itemTracker) snapshot() progressSnapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.frozen != nil {
		return *t.mu.frozen
	}
	return t.snapshotLocked()
}

// snapshotLocked returns the progress to save in the journal. It omits failures beyond the
// watermark t.mu.through, because a resumed import repeats those items anyway.
func (t *itemTracker) snapshotLocked() progressSnapshot {
	failed := slices.Sorted(maps.Keys(t.mu.failed))
	n, _ := slices.BinarySearch(failed, t.mu.through+1)
	s := progressSnapshot{t.mu.through, failed[:n], t.mu.sum}
	for _, number := range s.failed {
		s.sum -= t.mu.failed[number]
	}
	return s
}
