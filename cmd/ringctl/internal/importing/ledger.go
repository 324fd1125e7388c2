package importing

import (
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
)

// ledger knows which items are done. It makes the reader wait while too many bytes are in flight. The items have
// numbers without gaps, except that those which an earlier run has done are missing.
type ledger struct {
	mu struct {
		sync.Mutex
		// through: all items up to it are done. Invariant: through+1 is not in ahead.
		through int64
		// ahead and failed have the checksums of items, by their numbers. Sum is that of the items up to through. An item
		// that failed in an earlier run has the checksum 0 until it is tried again.
		ahead, failed map[int64]uint64
		sum           uint64
		// failedOf has the items that failed in this run, by their keys. It is used only if a later item of a
		// key replaces what an earlier one stored. Invariant: all of them are in failed.
		failedOf map[keyHash][]int64
		// frozen is what snapshot answers once failed got too large.
		frozen *snapshot
		bytes  int
		closed bool
	}
	room *sync.Cond
	// replaces says that a later item of a key replaces what an earlier one stored.
	replaces bool
}

// keyHash stands for a key. Keys that are too long to be stored may have any length.
type keyHash [sha256.Size]byte

// snapshot is what a journal records.
type snapshot struct {
	through int64
	failed  []int64
	sum     uint64
}

func newLedger(j *Journal, replaces bool) *ledger {
	l := &ledger{replaces: replaces}
	l.room = sync.NewCond(&l.mu)
	l.mu.ahead = make(map[int64]uint64)
	l.mu.failed = make(map[int64]uint64)
	l.mu.failedOf = make(map[keyHash][]int64)
	if j != nil {
		l.mu.through, l.mu.sum = j.state.Through, j.state.Sum
		for _, n := range j.state.Failed {
			l.mu.failed[n] = 0
		}
	}
	return l
}

// done reports whether a former run stored item number.
func (l *ledger) done(number int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, failed := l.mu.failed[number]
	return number <= l.mu.through && !failed
}

// admit waits until an item of that size may be on its way, or the ledger is closed. Its caller calls finish or
// drop for it later.
func (l *ledger) admit(number int64, size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.mu.closed && (l.mu.bytes > 0 && l.mu.bytes+size > bytesInFlightMax || number > l.mu.through+aheadMax) {
		l.room.Wait()
	}
	l.mu.bytes += size
}

// finish records that an item was stored or left out, or that it failed for good.
func (l *ledger) finish(item Item, stored bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	number := item.Number
	l.mu.bytes -= item.Size
	if stored {
		delete(l.mu.failed, number)
	} else {
		l.failLocked(item)
	}
	if number > l.mu.through {
		l.mu.ahead[number] = item.checksum
	} else {
		l.mu.sum += item.checksum
	}
	for {
		checksum, ok := l.mu.ahead[l.mu.through+1]
		if !ok {
			break
		}
		l.mu.through++
		l.mu.sum += checksum
		delete(l.mu.ahead, l.mu.through)
	}
	l.room.Broadcast()
}

func (l *ledger) failLocked(item Item) {
	number, key := item.Number, item.Entry.ID()
	if len(l.mu.failed) >= journalFailuresMax && l.mu.frozen == nil {
		s := l.snapshotLocked()
		l.mu.frozen = &s
	}
	l.mu.failed[number] = item.checksum
	if l.replaces && l.mu.frozen == nil && key != "" {
		hash := keyHash(sha256.Sum256([]byte(key)))
		l.mu.failedOf[hash] = append(l.mu.failedOf[hash], number)
	}
}

// replace records that an item of a key was stored. If later items replace earlier ones, it also removes the
// earlier items of this key from the failed ones. Otherwise a later run would try them again, and they would
// replace the newer value.
func (l *ledger) replace(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.failedOf) == 0 {
		return
	}
	hash := keyHash(sha256.Sum256([]byte(key)))
	for _, number := range l.mu.failedOf[hash] {
		delete(l.mu.failed, number)
	}
	delete(l.mu.failedOf, hash)
}

// drop says that nobody works on an admitted item any more, and that it is not done. All items after it stay
// ahead.
func (l *ledger) drop(size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.bytes -= size
	l.room.Broadcast()
}

// close ends all waiting in admit.
func (l *ledger) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.closed = true
	l.room.Broadcast()
}

func (l *ledger) snapshot() snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.frozen != nil {
		return *l.mu.frozen
	}
	return l.snapshotLocked()
}

// snapshotLocked returns what the journal is to record. It leaves out failures after through, because a later run
// tries these items again in any case.
func (l *ledger) snapshotLocked() snapshot {
	failed := slices.Sorted(maps.Keys(l.mu.failed))
	n, _ := slices.BinarySearch(failed, l.mu.through+1)
	s := snapshot{l.mu.through, failed[:n], l.mu.sum}
	for _, number := range s.failed {
		s.sum -= l.mu.failed[number]
	}
	return s
}
