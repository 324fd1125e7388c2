package readset

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ringd/ringd/storage"
)

// BytesMax bounds the size of a Set, give or take a page. If a request needs more, the executor
// blocks on the remaining reads.
const BytesMax = 48 << 20

// roundsWatched is the number of fetch rounds during which a set tracks writes only to the keys
// that it has requested. After that, it tracks all writes. Otherwise a request could fetch forever,
// if each write made it need another key.
const roundsWatched = 2

// Set is what one request has read of a partition. The zero value is empty.
//
// Invariant: each entry that is not being fetched equals the engine's value for its key. Within the
// ranges in s.complete, the set holds all of the engine's keys.
type Set struct {
	entries []fetchedKey // sorted by key
	// written buffers the new keys from Apply, because inserting each into the sorted entries would
	// move all the others.
	written  map[string]*fetchedKey
	complete rangeSet
	// watched holds the key ranges in which Apply records every write. They include all ranges that
	// have been fetched or are being fetched.
	watched  rangeSet
	failures []scanFailure
	bytes    int
	rounds   int
	// hasOverflowed is true if concurrent writes made the set outgrow its size limit while its request
	// waited. The set was then emptied, and stays empty.
	hasOverflowed bool
}

// fetchedKey is a key, and what Get returns for it. Its err is ErrFetching while the key is being fetched.
type fetchedKey struct {
	key, value []byte
	err        error
}

func (e *fetchedKey) size() int {
	const overhead = 64
	return overhead + len(e.key) + len(e.value)
}

// scanFailure records a failed scan: the engine's error, and the range that remained unread.
type scanFailure struct {
	scanRange
	err error
}

func (s *Set) isFull() bool { return s.hasOverflowed || s.bytes >= BytesMax }

func (s *Set) search(key []byte) (i int, found bool) {
	return slices.BinarySearchFunc(s.entries, key, func(e fetchedKey, key []byte) int { return bytes.Compare(e.key, key) })
}

func (s *Set) entriesIn(r storage.Range) []fetchedKey {
	s.mergeWritten()
	from, _ := s.search(r.Lower)
	to, _ := s.search(r.Upper)
	return s.entries[from:max(from, to)]
}

// get returns the entry for key. It reports false if the set does not know what the engine stores
// under key.
func (s *Set) get(key []byte) (_ fetchedKey, isKnown bool) {
	s.mergeWritten()
	if i, found := s.search(key); found {
		return s.entries[i], true
	}
	return fetchedKey{err: storage.ErrNotFound}, s.complete.contains(key)
}

// cutComplete splits a scan into the part that the set can answer, and the rest.
func (s *Set) cutComplete(scan scanRange) (known storage.Range, rest scanRange) {
	if scan.isReverse {
		if r, ok := s.complete.findBelow(scan.Upper); ok {
			return scan.cut(maxKey(r.Lower, scan.Lower))
		}
	} else if r, ok := s.complete.find(scan.Lower); ok {
		return scan.cut(minKey(r.Upper, scan.Upper))
	}
	return scan.cut(scan.start())
}

// errorAt returns the engine's error if an earlier scan failed at the start of the given range, and
// nil otherwise.
func (s *Set) errorAt(rest scanRange) error {
	for _, f := range s.failures {
		if f.isReverse == rest.isReverse && bytes.Equal(f.start(), rest.start()) {
			return f.err
		}
	}
	return nil
}

// Watch makes the set track writes to the given keys and ranges, which are about to be fetched.
// Call it before the open batch is applied, and don't read the set until all results have been
// passed to Add.
func (s *Set) Watch(misses []Miss) {
	s.rounds++
	if s.rounds > roundsWatched {
		s.watched = rangeSet{storage.AllRange()}
	}
	var fetching []fetchedKey
	for i := range misses {
		if m := &misses[i]; m.IsScan() {
			s.watched = s.watched.with(m.scan.Range)
		} else {
			fetching = append(fetching, fetchedKey{key: m.key, err: ErrFetching})
		}
	}
	s.merge(fetching)
}

// merge inserts the given entries, whose keys must not be in the set yet. It takes ownership of the
// slice.
func (s *Set) merge(added []fetchedKey) {
	slices.SortFunc(added, func(a, b fetchedKey) int { return bytes.Compare(a.key, b.key) })
	added = slices.CompactFunc(added, func(a, b fetchedKey) bool { return bytes.Equal(a.key, b.key) })
	if len(s.entries) == 0 {
		s.entries = added
		return
	}
	old := len(s.entries) // the number of old entries not moved yet
	s.entries = append(s.entries, added...)
	for i, e := range slices.Backward(added) {
		for ; old > 0 && isBelow(e.key, s.entries[old-1].key); old-- {
			s.entries[old+i] = s.entries[old-1]
		}
		s.entries[old+i] = e
	}
}

func (s *Set) mergeWritten() {
	if len(s.written) == 0 {
		return
	}
	added := make([]fetchedKey, 0, len(s.written))
	for _, e := range s.written {
		added = append(added, *e)
	}
	s.written = nil
	s.merge(added)
}

// entryToWrite returns the entry to update for a write of key, or nil if the set does not track
// that key.
func (s *Set) entryToWrite(key []byte) *fetchedKey {
	if i, found := s.search(key); found {
		return &s.entries[i]
	}
	e := s.written[string(key)]
	if e != nil || !s.watched.contains(key) {
		return e
	}
	if s.written == nil {
		s.written = make(map[string]*fetchedKey)
	}
	e = &fetchedKey{key: bytes.Clone(key)}
	s.written[string(key)] = e
	s.bytes += e.size()
	return e
}

// Apply records a write to the set's partition.
func (s *Set) Apply(op *storage.Op) {
	if op.Kind == storage.OpDeleteRange {
		s.deleteRange(cloneRange(op.Key, op.Value))
		return
	}
	e := s.entryToWrite(op.Key)
	if e == nil {
		return
	}
	if op.Kind == storage.OpSet {
		s.replace(e, bytes.Clone(op.Value), nil)
	} else {
		s.replace(e, nil, storage.ErrNotFound)
	}
	if s.bytes > 2*BytesMax {
		*s = Set{hasOverflowed: true}
	}
}

func (s *Set) replace(e *fetchedKey, value []byte, err error) {
	s.bytes += len(value) - len(e.value)
	e.value = value
	e.err = err
}

func (s *Set) deleteRange(r storage.Range) {
	deleted := s.entriesIn(r)
	for i := range deleted {
		s.replace(&deleted[i], nil, storage.ErrNotFound)
	}
	for _, part := range r.Intersect(s.watched) {
		s.complete = s.complete.with(part)
	}
}

// Add adds the results of a fetch, and takes over the memory of r. Keys that the set already knows
// keep their values, because these may come from a write that is newer than the fetch.
func (s *Set) Add(r *RecordingReader) {
	if s.hasOverflowed {
		return
	}
	s.mergeWritten()
	added := r.entries[:0]
	for _, e := range r.entries {
		switch i, found := s.search(e.key); {
		case found && errors.Is(s.entries[i].err, ErrFetching):
			s.replace(&s.entries[i], e.value, e.err)
		case !found && !s.complete.contains(e.key):
			added = append(added, e)
			s.bytes += e.size()
		}
	}
	s.merge(added)
	for _, scanned := range r.scanned {
		s.complete = s.complete.with(scanned)
		s.watched = s.watched.with(scanned)
	}
	s.failures = append(s.failures, r.failures...)
}
