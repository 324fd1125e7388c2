package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/changelog"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/indexes"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/unsettled"
	"github.com/ringd/ringd/vnode/internal/view"
)

// objectStore writes a vnode's objects, and keeps the data that is derived from them in step (see
// derived.go). The caller decides what to store, and answers the request.
//
// Invariant: a record and its derived data change in the same batch. No disk read interrupts such a
// change, because everything that it needs is fetched first (see prefetch.go).
type objectStore struct {
	id        ring.PartitionID
	view      *view.View
	batch     *records.Batch
	ownership *ownership // read-only
	history   *history.History
	trees     *tree.Trees
	indexes   *indexes.Indexes
	logs      *changelog.Logs
	counters  *counters.Counters
	unsettled *unsettled.Keys
	// inlineBytes is Config.InlineBytes.
	inlineBytes int
	// touch wakes the feed readers that wait for changes of a key.
	touch func(replica.Key)

	// tombstoneChanges counts the changes of keys that are, or were, in the index of tombstones.
	tombstoneChanges int
	// emptied counts the bytes removed without leaving tombstones. At emptiedBytes, the vnode reports
	// NoticeEmptied so that the disk space is freed, and resets the count.
	emptied int
	// reindexFrom is the engine's key at which reindex continues. It is nil if reindex has not begun.
	reindexFrom []byte
}

// save replaces the stored object s by a new one (after), and updates the indexes. Each value of
// the new object is either inline or already stored in its own record. The last argument is the
// new object's encoding, or nil. After an error, the batch may have some of the changes, unless
// that error is errFetching.
func (st *objectStore) save(s records.StoredObject, after causal.Object, encoded []byte) error {
	st.prefetchSave(s.Key, s.Object)
	if err := st.batch.Reads.EndReads(); err != nil {
		return err
	}
	seen := st.history.Known(s.Key)
	if err := st.followSave(s.Key, s.Object, after, seen); err != nil {
		return err
	}
	for _, sibling := range s.Object.Siblings {
		if sibling.Apart && !after.HasDot(sibling.Dot) {
			st.batch.Delete(records.ValueKey(st.id, s.Key, sibling.Dot))
		}
	}
	if len(after.Siblings) == 0 && len(s.Object.Siblings) > 0 {
		st.countEmptied(s)
	}
	st.batch.Touch(s.DiskKey)
	if needsNoRecord(after, seen) {
		st.batch.Delete(s.DiskKey)
		return nil
	}
	onDisk, isChanged := storeValuesApart(st.id, st.inlineBytes, s, after, st.batch.Set)
	if isChanged || encoded == nil {
		encoded = causal.AppendObject(nil, onDisk)
	}
	st.batch.Set(s.DiskKey, encoded)
	return nil
}

// storeValuesApart uses the callback to store each large value of the new object (after) in a record of its
// own. It returns the object without these values, and whether it had to take any out.
func storeValuesApart(
	id ring.PartitionID, inlineBytes int, s records.StoredObject, after causal.Object, set func(key, record []byte),
) (onDisk causal.Object, isChanged bool) {
	onDisk = after
	for i, sibling := range after.Siblings {
		if sibling.Apart || sibling.Tombstone || len(sibling.Value) <= inlineBytes {
			continue
		}
		if !isStoredApart(s.Object, sibling.Dot) {
			set(records.ValueKey(id, s.Key, sibling.Dot), valueRecord(sibling.Value))
		}
		if !isChanged {
			onDisk.Siblings = slices.Clone(after.Siblings)
			isChanged = true
		}
		onDisk.Siblings[i].Apart = true
		onDisk.Siblings[i].Value = nil
	}
	return onDisk, isChanged
}

// valueRecord returns the record of a large value that is stored apart from its object:
//
//	+--------------+-------+----------+
//	| version (1B) | value | CRC (4B) |
//	+--------------+-------+----------+
func valueRecord(value []byte) []byte {
	record := append(make([]byte, 0, 1+len(value)+4), records.Version)
	return records.Seal(append(record, value...))
}

func isStoredApart(o causal.Object, d causal.Dot) bool {
	return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return s.Dot == d && s.Apart })
}

// remove deletes the record of a deleted key, or of an increment already added to its counter's
// total. Call beginRemoval first.
func (st *objectStore) remove(s records.StoredObject) {
	st.followRemoval(s)
	st.batch.Delete(s.DiskKey)
	st.batch.Touch(s.DiskKey)
}

// removeCorrupt removes a record that can't be decoded, with its values and index entries.
func (st *objectStore) removeCorrupt(k replica.Key) error {
	if err := st.followCorruptRemoval(k); err != nil {
		return err
	}
	var values [][]byte
	lower, upper := records.ValueRange(st.id, k)
	if err := st.batch.Scan(lower, upper, func(key, _ []byte) bool {
		values = append(values, bytes.Clone(key))
		return true
	}); err != nil {
		return err
	}
	for _, key := range values {
		st.batch.Delete(key)
	}
	st.batch.Delete(records.DataKey(st.id, k))
	return nil
}

// needsNoRecord reports whether o is empty, and the vnode's version vector is enough to reject late
// copies of o's old values.
func needsNoRecord(o causal.Object, seen causal.Vector) bool {
	return len(o.Siblings) == 0 && len(o.Spent) == 0 && o.Forgettable(seen)
}

// emptiedBytes is how many bytes a vnode removes without tombstones before it reports
// NoticeEmptied. A smaller amount is not worth a compaction.
const emptiedBytes = 64 << 10

// countEmptied adds the size of s to the bytes that were freed by bucket drops (see emptiedBytes).
// Call it when a bucket drop removes all values of s, even if this owner missed the drop and
// applies it late.
func (st *objectStore) countEmptied(s records.StoredObject) {
	st.emptied += len(s.DiskKey) + max(len(s.Encoded), replica.SizeOf(s.Object).Bytes)
	if st.emptied >= emptiedBytes {
		st.emptied = 0
		st.batch.Report(records.Event{Kind: records.Emptied, Key: s.Key})
	}
}
