package records

import (
	"errors"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/readset"
)

// The Prefetch methods name what a handler is going to read, so that all of it is fetched together,
// and before the handler changes anything. Follow them with Reads.Check or Reads.EndReads. They
// report no errors: any error recurs at the actual read.

// IsFetching reports whether err says that a read needs the disk, and that the request will be handled again.
func IsFetching(err error) bool { return errors.Is(err, readset.ErrFetching) }

// Prefetch prefetches a key of the engine.
func (b *Batch) Prefetch(key []byte) {
	if !b.Changes(key) {
		b.Reads.Prefetch(key, 0)
	}
}

// PrefetchRecord returns the record of k if it is in memory. Otherwise it prefetches the record and
// returns nil.
func (b *Batch) PrefetchRecord(k replica.Key) []byte {
	if !b.Reads.MayFetch() {
		return nil
	}
	key := b.DiskKey(k)
	record, err := b.Get(key)
	if !IsFetching(err) {
		b.Reads.Pin(key, record, err)
	}
	return record
}

// PrefetchObject is like PrefetchRecord, but decodes the record. The object of a corrupt record is empty.
func (b *Batch) PrefetchObject(k replica.Key) causal.Object {
	record := b.PrefetchRecord(k)
	if record == nil {
		return causal.Object{}
	}
	o, err := causal.DecodeObject(record)
	if err != nil {
		return causal.Object{}
	}
	return o
}

// PrefetchValues prefetches the separately stored large values of o, the object of k.
func (b *Batch) PrefetchValues(k replica.Key, o causal.Object) {
	for i := range o.Siblings {
		s := &o.Siblings[i]
		if !s.Apart {
			continue
		}
		if key := ValueKey(b.ID, k, s.Dot); !b.Changes(key) {
			b.Reads.Prefetch(key, s.ValueSize)
		}
	}
}

// PrefetchWhole prefetches the record of k and its values.
func (b *Batch) PrefetchWhole(k replica.Key) { b.PrefetchValues(k, b.PrefetchObject(k)) }

// PrefetchRange prefetches all keys of a short range.
func (b *Batch) PrefetchRange(lower, upper []byte) {
	if b.Reads.MayFetch() {
		_ = b.Scan(lower, upper, func(_, _ []byte) bool { return true })
	}
}

// PrefetchFirst prefetches the first key in [lower, upper), which is all that HasAny, IsKnownEmpty
// and Clear read.
func (b *Batch) PrefetchFirst(lower, upper []byte) {
	if b.Reads.MayFetch() {
		_, _ = b.HasAny(lower, upper)
	}
}

// AwaitRecords prefetches the records of keys, and returns readset.ErrFetching unless all are in memory.
func (b *Batch) AwaitRecords(keys []replica.Key) error {
	for _, k := range keys {
		b.PrefetchRecord(k)
	}
	return b.Reads.Check()
}

// Expect hints that the next scan will end after the given number of entries, or bytes of values.
func (b *Batch) Expect(entries, bytes int) {
	b.Reads.Expect(readset.ScanLimit{Entries: entries, Bytes: bytes})
}
