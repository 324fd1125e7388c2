package vnode

import (
	"errors"
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A lost block can uncover objects of a deleted bucket type. The other owners may be unable to refute them, because the
// deletion has left no tombstones, and has not waited for their *seen*. So the vnode removes such objects itself.

// deletedWritesRecord, followed by the name of a deleted bucket type, has a vector that covers the objects which the vnode
// has removed. It covers no write of a later type with that name, because the counters of actors only rise.
const deletedWritesRecord = "deleted."

// noteDeletedWrites adds a page of objects to the deletedWritesRecord of their type.
func (p *partition) noteDeletedWrites(name string, page []records.Collected) error {
	if len(page) == 0 {
		return nil
	}
	deleted, err := loadDeletedWrites(p.batch, p.id, name)
	if err != nil {
		return err
	}
	for _, f := range page {
		deleted = deleted.Join(f.Object.Context)
	}
	deleted = slices.DeleteFunc(slices.Clone(deleted), history.IsReserved)
	p.batch.Set(records.PartitionKey(p.id, deletedWritesRecord+name), encodeDeletedWrites(deleted))
	return nil
}

func encodeDeletedWrites(deleted causal.Vector) []byte {
	return records.Seal(causal.AppendVector([]byte{records.Version}, deleted))
}

// loadDeletedWrites returns nil if the record is missing or corrupt.
func loadDeletedWrites(engine storage.Reader, id ring.PartitionID, name string) (deleted causal.Vector, _ error) {
	record, err := engine.Get(records.PartitionKey(id, deletedWritesRecord+name))
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return nil, err
	}
	if body, damage := records.Unseal(record); damage == nil {
		deleted, _ = causal.DecodeVector(body)
	}
	return deleted, nil
}

// removeDeletedTypes adds to b the removal of the objects of deleted types in the lost ranges. Call it after Lose.
func removeDeletedTypes(b *storage.Batch, left storage.Reader, id ring.PartitionID, agreed Installed, lost []storage.Range) error {
	for _, name := range slices.Sorted(maps.Keys(agreed.DeletedTypes)) {
		deleted, err := loadDeletedWrites(left, id, name)
		if err != nil {
			return err
		}
		if len(deleted) > 0 {
			b.Set(records.PartitionKey(id, deletedWritesRecord+name), encodeDeletedWrites(deleted)) // Lose has removed it
		}
		_, isReused := agreed.BucketTypes[name]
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

// removeCovered adds to b the removal of the objects in r that have only writes which the vector covers.
func removeCovered(b *storage.Batch, left storage.Reader, r storage.Range, deleted causal.Vector) error {
	return left.Scan(r.Lower, r.Upper, func(key, record []byte) bool {
		if o, err := causal.DecodeObject(record); err == nil && deleted.Dominates(o.Context) {
			b.Delete(key)
		}
		return true
	})
}
