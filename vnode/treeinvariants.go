package vnode

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// CheckTrees returns an error if sparse hash trees contradict the records in engine, which must have all batches. It
// reads every record of the given partitions, or of all if none is given. It passes over a partition with a record that
// can't be read. It is meant for tests.
func (x *Executor) CheckTrees(engine storage.Reader, partitions ...uint32) error {
	if x.hasFailed() {
		return nil // the trees are not used again
	}
	for id := range x.ids() {
		p := x.partitions[id]
		if p == nil || p.sparse == nil || len(partitions) > 0 && !slices.Contains(partitions, uint32(id)) {
			continue
		}
		objects, entries, ok := x.readForCheck(engine, id)
		if !ok {
			continue
		}
		if err := p.checkInvariants(objects, entries); err != nil {
			return fmt.Errorf("the hash tree of partition %d %w", id, err)
		}
	}
	return nil
}

// readForCheck returns the objects of a partition and the versions in its entries. It reports whether all could be read.
func (x *Executor) readForCheck(engine storage.Reader, id ring.PartitionID) (map[replica.Key]causal.Object, map[replica.Key]uint64, bool) {
	objects, entries, ok := make(map[replica.Key]causal.Object), make(map[replica.Key]uint64), true
	lower, upper := storage.DataRange(uint32(id))
	err := engine.Scan(lower, upper, func(key, record []byte) bool {
		k, keyErr := records.ParseDataKey(key)
		o, err := causal.DecodeObject(record)
		objects[k], ok = o.Header(), keyErr == nil && err == nil && x.view.CheckType(k.Type) == nil
		return ok
	})
	for class := 1; class <= x.view.ClassesStored() && err == nil && ok; class++ {
		lower, upper = storage.TreeRange(uint32(id), uint8(class), 0, x.leaves())
		err = engine.Scan(lower, upper, func(key, record []byte) bool {
			k, _, _, keyErr := storage.ParseTreeKey(key)
			version, err := decodeVersion(record)
			entries[records.KeyOf(k)], ok = version, keyErr == nil && err == nil
			return ok
		})
	}
	return objects, entries, ok && err == nil
}

func (p *partition) checkInvariants(objects map[replica.Key]causal.Object, entries map[replica.Key]uint64) error {
	for k := range entries {
		if _, ok := objects[k]; !ok {
			return fmt.Errorf("has an entry for %v, which has no record", k)
		}
	}
	var right roots
	leaves := make(map[leafID]uint64)
	for k, o := range objects {
		class := p.view.Types[k.Type].Class
		leaf, hash := p.x.leafOf(k)
		at := p.x.leafID(class, leaf)
		version, hasEntry := entries[k]
		if isRelied := o.Live() && p.isIndexed(at) || !o.Live() && hasEntry; isRelied && version != o.Digest() {
			return fmt.Errorf("lacks the version of %v", k)
		}
		share := entryState{exists: o.Live() || hasEntry, version: o.Digest()}.share(hash)
		right.of(class).add(share)
		leaves[at] ^= share.sum
	}
	have := &p.sparse.roots
	counted, keys := have.total().count, right.total().count
	if isExact := !have.isDoubted && !have.isUncounted; counted > keys || isExact && counted < keys {
		return fmt.Errorf("counts %d keys instead of %d", counted, keys)
	}
	if !have.isDoubted && !slices.Equal(have.sums(), right.sums()) {
		return errors.New("has wrong roots")
	}
	if p.trees == nil {
		return nil
	}
	for class, sums := range p.trees.sums {
		for leaf, sum := range sums {
			if sum != 0 {
				leaves[p.x.leafID(class, uint32(leaf))] ^= sum
			}
		}
	}
	if maps.DeleteFunc(leaves, func(_ leafID, sum uint64) bool { return sum == 0 }); len(leaves) > 0 {
		return fmt.Errorf("has wrong sums in %d leaves", len(leaves))
	}
	return nil
}

// CheckIndexes is CheckTrees for secondary indexes: it compares them with indexes that are built anew.
func (x *Executor) CheckIndexes(engine storage.Reader, partitions ...uint32) error {
	for id := range x.ids() {
		p := x.partitions[id]
		if p == nil || x.hasFailed() || len(partitions) > 0 && !slices.Contains(partitions, uint32(id)) {
			continue
		}
		if wrong := p.indexes.WrongEntries(engine); len(wrong) > 0 {
			return fmt.Errorf("the secondary indexes of partition %d differ from those built anew in the entries %q", id, wrong)
		}
	}
	return nil
}
