package vnode

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Losing a disk block can resurrect objects of a deleted bucket type. Other owners normally
// recognize them as deleted, but not if too many of those owners have lost data too. The objects
// would then replace the keys of a later type with the same name. So the vnode removes them itself.

// deletedWritesRecord is the prefix of the record that stores the deletedTypeWrites of a bucket type.
// The type's name follows it.
const deletedWritesRecord = "deleted."

// deletedTypeWrites describes the objects of a deleted type that the vnode has removed.
type deletedTypeWrites struct {
	// contexts covers the deleted bucket type's writes that this vnode has merged. It is the union
	// of the removed objects' causal contexts and the vnode's version vector, which adds the values
	// that were replaced or deleted earlier. It covers no write to a later type with the same name,
	// because counters only increase.
	contexts causal.Vector
	// latest is the newest timestamp among the removed strict (linearizable) keys. Their Paxos ballots
	// can't identify them, because a later bucket type may reuse ballots.
	latest causal.HLC
}

// covers reports whether o has only writes of the deleted type.
func (d deletedTypeWrites) covers(o causal.Object) bool {
	if state := o.State(); state != nil && state.Time > d.latest {
		return false
	}
	return d.contexts.Dominates(o.Context)
}

// recordDeletedWrites adds a page of objects to the deletedWritesRecord of their type.
func (p *partition) recordDeletedWrites(name string, page []records.ScannedObject) error {
	merged := slices.DeleteFunc(p.history.Seen().Clone(), history.IsReserved)
	if len(page) == 0 && len(merged) == 0 {
		return nil
	}
	deleted, err := loadDeletedWrites(p.batch, p.id, name)
	if err != nil {
		return err
	}
	deleted.contexts = deleted.contexts.Join(merged)
	for _, f := range page {
		deleted.contexts = deleted.contexts.Join(f.Object.Context)
		if state := f.Object.State(); state != nil {
			deleted.latest = max(deleted.latest, state.Time)
		}
	}
	p.batch.Set(records.PartitionKey(p.id, deletedWritesRecord+name), deleted.encode())
	return nil
}

// encode returns the stored form of d:
//
//	+--------------+-------------+--------------------------------+----------+
//	| version (1B) | latest (8B) | contexts (causal.AppendVector) | CRC (4B) |
//	+--------------+-------------+--------------------------------+----------+
func (d deletedTypeWrites) encode() []byte {
	return records.Seal(causal.AppendVector(records.EncodeNumber(uint64(d.latest)), d.contexts))
}

// loadDeletedWrites reads the deletedWritesRecord of the named bucket type. It returns the zero
// value if the record is missing or corrupt.
func loadDeletedWrites(engine storage.Reader, id ring.PartitionID, name string) (deleted deletedTypeWrites, _ error) {
	record, err := engine.Get(records.PartitionKey(id, deletedWritesRecord+name))
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return deleted, err
	}
	if body, corruption := records.Unseal(record); corruption == nil && len(body) >= 8 {
		deleted.latest = causal.HLC(binary.BigEndian.Uint64(body))
		deleted.contexts, _ = causal.DecodeVector(body[8:])
	}
	return deleted, nil
}

// removeDeletedTypes removes the objects of deleted bucket types that the loss of the given key
// ranges has resurrected. It writes the deletions to b. Call it after [Lose].
func removeDeletedTypes(
	b *storage.Batch, left storage.Reader, id ring.PartitionID, clusterState Installed, lost []storage.Range,
) error {
	for _, name := range slices.Sorted(maps.Keys(clusterState.DeletedTypes)) {
		deleted, err := loadDeletedWrites(left, id, name)
		if err != nil {
			return err
		}
		if len(deleted.contexts) > 0 {
			// Lose has removed this record of the deleted type's writes, so store it again.
			b.Set(records.PartitionKey(id, deletedWritesRecord+name), deleted.encode())
		}
		_, isReused := clusterState.BucketTypes[name]
		lower, upper := storage.TypeRange(uint32(id), []byte(name))
		for _, r := range (storage.Range{Lower: lower, Upper: upper}).Intersect(lost) {
			if !isReused {
				b.DeleteRange(r.Lower, r.Upper)
			} else if err := removeCovered(b, left, r, deleted); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeCovered writes to b a deletion for each object in r that belongs to the deleted bucket
// type.
func removeCovered(b *storage.Batch, left storage.Reader, r storage.Range, deleted deletedTypeWrites) error {
	return left.Scan(r.Lower, r.Upper, func(key, record []byte) bool {
		if o, err := causal.DecodeObject(record); err == nil && deleted.covers(o) {
			b.Delete(key)
		}
		return true
	})
}
