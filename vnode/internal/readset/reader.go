package readset

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/ringd/ringd/storage"
)

// ErrFetching says that a read needs the disk. A handler that returns it is called again once its
// misses have been fetched.
var ErrFetching = errors.New("reading from memory: the data has not been fetched from disk yet")

// Reader is the storage.Reader of an executor. It is not safe for concurrent use, and its caller
// must not change the values.
//
// A request handler does its reads first, and any of them may return ErrFetching. It calls EndReads
// before any change that must not be interrupted. If it later reads a key that was not fetched, the
// result is still correct, but the executor blocks on the disk.
type Reader struct {
	Engine storage.Reader
	// DefaultPage is how much of a range to fetch for a scan, unless Attempt.Expect was called.
	DefaultPage ScanLimit
	// Blocking counts the reads that blocked on the engine although asynchronous fetching was enabled
	// (Attempt.Set is not nil).
	Blocking uint64

	Attempt
}

// Attempt is the state of one call of a handler.
type Attempt struct {
	// Set holds the data fetched for earlier attempts at the same request. If it is nil, all reads go
	// directly to the engine.
	Set *Set

	misses []Miss
	// missedBytes is the sum of the misses' ValueBytes.
	missedBytes int
	hasEnded    bool
	expected    ScanLimit
	pinned      map[string]fetchedKey
}

// MayFetch reports whether a read may return ErrFetching.
func (a *Attempt) MayFetch() bool { return a.Set != nil && !a.hasEnded && !a.Set.isFull() }

// Check returns ErrFetching if any read so far needed data that is not in memory. A handler can
// thus ignore that error on individual reads and call Check once, so that all its keys are fetched
// together.
func (a *Attempt) Check() error {
	if len(a.misses) > 0 {
		return ErrFetching
	}
	return nil
}

// EndReads is like Check. If it returns nil, no later read returns ErrFetching.
func (a *Attempt) EndReads() error {
	a.hasEnded = len(a.misses) == 0
	return a.Check()
}

// BeginReads undoes EndReads, so that reads may return ErrFetching again. Call it when the
// handler's changes so far are complete, and running it again would not repeat them.
func (a *Attempt) BeginReads() { a.hasEnded = false }

// Release is like BeginReads, and also frees the fetched data. Call it between the pages of a long
// job.
func (a *Attempt) Release() {
	if a.Set != nil {
		*a.Set = Set{}
	}
	*a = Attempt{Set: a.Set}
}

// Try calls the given function, and serves its reads from memory only. A read of other data returns
// ErrFetching, even after EndReads, but starts no fetch.
func (a *Attempt) Try(read func()) {
	before := *a
	a.hasEnded = false
	read()
	*a = before
}

// Expect says how far the next scan will probably go.
func (a *Attempt) Expect(page ScanLimit) { a.expected = page }

// Prefetch requests that key be fetched from disk; valueBytes is the size of its value. It does
// nothing if a.Set already holds the key, or if the fetches requested so far will fill a.Set.
func (a *Attempt) Prefetch(key []byte, valueBytes int) {
	if !a.MayFetch() || a.Set.bytes+a.missedBytes >= BytesMax {
		return
	}
	if _, isKnown := a.Set.get(key); !isKnown {
		a.missedBytes += valueBytes
		a.misses = append(a.misses, Miss{key: bytes.Clone(key), ValueBytes: valueBytes})
	}
}

// Pin keeps the result of reading key until the request handler returns. It is for results from a
// cache, which may be evicted at any time.
func (a *Attempt) Pin(key, value []byte, err error) {
	if a.pinned == nil {
		a.pinned = make(map[string]fetchedKey)
	}
	a.pinned[string(key)] = fetchedKey{value: value, err: err}
}

// Misses returns the keys and ranges that must be fetched from disk, sorted and without duplicates.
func (a *Attempt) Misses() []Miss {
	slices.SortStableFunc(a.misses, func(x, y Miss) int {
		return cmp.Or(bytes.Compare(x.key, y.key), bytes.Compare(x.scan.Lower, y.scan.Lower), y.ValueBytes-x.ValueBytes)
	})
	a.misses = slices.CompactFunc(a.misses, func(x, y Miss) bool {
		return bytes.Equal(x.key, y.key) && bytes.Equal(x.scan.Lower, y.scan.Lower) &&
			bytes.Equal(x.scan.Upper, y.scan.Upper)
	})
	return a.misses
}

// Get implements storage.Reader.
func (r *Reader) Get(key []byte) ([]byte, error) {
	if r.Set == nil {
		return r.Engine.Get(key)
	}
	if e, isKnown := r.Set.get(key); isKnown {
		return e.value, e.err
	}
	if e, isPinned := r.pinned[string(key)]; isPinned {
		return e.value, e.err
	}
	if !r.MayFetch() {
		r.Blocking++
		return r.Engine.Get(key)
	}
	r.misses = append(r.misses, Miss{key: bytes.Clone(key)})
	return nil, ErrFetching
}

// Scan implements storage.Reader. It may return ErrFetching after it has yielded some keys.
func (r *Reader) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	return r.scan(scanRange{Range: storage.Range{Lower: lower, Upper: upper}}, yield)
}

// ScanReverse is Scan in descending order.
func (r *Reader) ScanReverse(lower, upper []byte, yield func(key, value []byte) bool) error {
	return r.scan(scanRange{Range: storage.Range{Lower: lower, Upper: upper}, isReverse: true}, yield)
}

func (r *Reader) scan(s scanRange, yield func(key, value []byte) bool) error {
	page := cmp.Or(r.expected, r.DefaultPage)
	r.expected = ScanLimit{}
	if r.Set == nil {
		return s.scan(r.Engine, yield)
	}
	known, rest := r.Set.cutComplete(s)
	entries := r.Set.entriesIn(known)
	yieldedBytes := 0
	for i := range entries {
		e := &entries[i]
		if s.isReverse {
			e = &entries[len(entries)-1-i]
		}
		if errors.Is(e.err, storage.ErrNotFound) {
			continue
		}
		if e.err != nil || !yield(e.key, e.value) {
			return e.err
		}
		yieldedBytes += len(e.value)
	}
	if isEmpty(rest.Range) {
		return nil
	}
	if err := r.Set.errorAt(rest); err != nil {
		return err
	}
	if !r.MayFetch() {
		r.Blocking++
		return rest.scan(r.Engine, yield)
	}
	// The scan restarts after each fetch. If it runs longer than expected, double the fetched length,
	// so that all restarts together cost at most twice as much as the last one.
	page.Entries = max(page.Entries, len(entries))
	page.Bytes = max(page.Bytes, yieldedBytes)
	rest.Range = cloneRange(rest.Lower, rest.Upper)
	r.misses = append(r.misses, Miss{scan: rest, page: page})
	return ErrFetching
}
