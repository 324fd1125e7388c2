package records

import (
	"errors"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/batch"
	"github.com/ringd/ringd/vnode/internal/readset"
)

// Batch is one vnode's access to the open batch of its executor. Reads see the writes of that batch.
type Batch struct {
	*batch.Writer
	// Reads is the Writer's underlying reader. It decides whether a read is answered now, or returns
	// readset.ErrFetching until the data has been fetched from disk.
	Reads *readset.Reader
	// ID is the vnode's partition.
	ID ring.PartitionID
	// EntriesMax and BytesMax bound a page of objects or entries. The executor serves no other
	// request while it reads a page.
	EntriesMax, BytesMax int
	// Report receives the events that an operator may want to know of.
	Report func(Event)
}

// Event is something that a component of a vnode reports for the operator. The vnode turns it into a vnode.Notice.
type Event struct {
	Kind   EventKind
	Key    replica.Key // set if Kind is Damaged or Emptied
	Detail string
}

// EventKind says what an Event reports.
type EventKind uint8

// The kinds of events. Each is described at the vnode.NoticeKind of the same name.
const (
	ReadFailed EventKind = iota
	Damaged
	NewActor
	OwnDots
	Skew
	HintStored
	HintDropped
	Scanned
	Unindexed
	Unsettled
	Emptied
)

// ReportUnreadable reports that a record other than an object is corrupt or missing.
func (b *Batch) ReportUnreadable(detail string) { b.Report(Event{Kind: ReadFailed, Detail: detail}) }

// Limit returns the page size, in entries, for a request that asks for n entries. An n of 0 asks
// for the largest page allowed.
func (b *Batch) Limit(n int) int {
	if n <= 0 {
		return b.EntriesMax
	}
	return min(n, b.EntriesMax)
}

// ShortPage is the number of records in a page of background work. Such a page holds up the
// executor's requests for less than a millisecond.
const ShortPage = 256

// Lookup is like Get, but does not treat a missing key as an error.
func (b *Batch) Lookup(key []byte) (value []byte, found bool, err error) {
	value, err = b.Get(key)
	if errors.Is(err, storage.ErrNotFound) {
		return nil, false, nil
	}
	return value, err == nil, err
}

// DiskKey returns the DataKey of k, usually without an allocation. The caller should not keep the
// result for longer than the open batch.
func (b *Batch) DiskKey(k replica.Key) []byte {
	var space [128]byte // enough for most keys
	return b.Copy(AppendDataKey(space[:0], b.ID, k))
}

// HasAny reports whether anything is stored in a range of the engine's keys.
func (b *Batch) HasAny(lower, upper []byte) (bool, error) {
	b.Expect(0, b.BytesMax)
	return HasAny(b.Scan, lower, upper)
}

// IsKnownEmpty reports whether a range of the engine's keys is empty, as far as that can be told
// without waiting for the disk.
func (b *Batch) IsKnownEmpty(lower, upper []byte) (isEmpty bool) {
	b.Reads.Try(func() {
		found, err := b.HasAny(lower, upper)
		isEmpty = !found && err == nil
	})
	return isEmpty
}

// ScanReverse is Scan in descending order.
func (b *Batch) ScanReverse(lower, upper []byte, yield func(key, value []byte) bool) error {
	return b.Writer.ScanReverse(b.Reads, lower, upper, yield)
}

// HasAny reports whether scan finds anything in a range of the engine's keys.
func HasAny(scan ScanFunc, lower, upper []byte) (found bool, err error) {
	err = scan(lower, upper, func(_, _ []byte) bool {
		found = true
		return false
	})
	return found, err
}

// HasObjects reports whether the partition has any object.
func (b *Batch) HasObjects() (bool, error) { return b.HasAny(storage.DataRange(uint32(b.ID))) }

// Clear removes the storage keys in [lower, upper). It does nothing if the range is known to be
// empty, because a range tombstone makes a later bulk load more expensive.
func (b *Batch) Clear(lower, upper []byte) {
	if !b.IsKnownEmpty(lower, upper) {
		b.DeleteRange(lower, upper)
	}
}
