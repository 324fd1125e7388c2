package tree

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Check returns an error if sparse trees contradict the records in engine, which must have all batches. It returns nil if
// a record can't be read. It is meant for tests.
func (t *Trees) Check(engine storage.Reader) error {
	if t.sparse == nil {
		return nil
	}
	objects, entries, ok := t.readForCheck(engine)
	if !ok {
		return nil
	}
	return t.checkInvariants(objects, entries)
}

// readForCheck returns the objects of the partition and the versions in its entries. It reports whether all could be read.
func (t *Trees) readForCheck(engine storage.Reader) (map[replica.Key]causal.Object, map[replica.Key]uint64, bool) {
	objects, entries, ok := make(map[replica.Key]causal.Object), make(map[replica.Key]uint64), true
	lower, upper := storage.DataRange(uint32(t.batch.ID))
	err := engine.Scan(lower, upper, func(key, record []byte) bool {
		k, keyErr := records.ParseDataKey(key)
		o, err := causal.DecodeObject(record)
		objects[k], ok = o.Header(), keyErr == nil && err == nil && t.view.CheckType(k.Type) == nil
		return ok
	})
	for class := 1; class <= t.view.ClassesStored() && err == nil && ok; class++ {
		lower, upper = storage.TreeRange(uint32(t.batch.ID), uint8(class), 0, t.leaves())
		err = engine.Scan(lower, upper, func(key, record []byte) bool {
			k, _, _, keyErr := storage.ParseTreeKey(key)
			version, err := decodeVersion(record)
			entries[records.KeyOf(k)], ok = version, keyErr == nil && err == nil
			return ok
		})
	}
	return objects, entries, ok && err == nil
}

func (t *Trees) checkInvariants(objects map[replica.Key]causal.Object, entries map[replica.Key]uint64) error {
	for k := range entries {
		if _, ok := objects[k]; !ok {
			return fmt.Errorf("has an entry for %v, which has no record", k)
		}
	}
	var right roots
	leaves := make(map[leafID]uint64)
	for k, o := range objects {
		class := t.view.Types[k.Type].Class
		leaf, hash := t.leafOf(k)
		at := t.leafID(class, leaf)
		version, hasEntry := entries[k]
		if isRelied := o.Live() && t.isIndexed(at) || !o.Live() && hasEntry; isRelied && version != o.Digest() {
			return fmt.Errorf("lacks the version of %v", k)
		}
		share := Entry{Counts: o.Live() || hasEntry, Version: o.Digest()}.share(hash)
		right.of(class).add(share)
		leaves[at] ^= share.sum
	}
	have := &t.sparse.roots
	counted, keys := have.total().count, right.total().count
	if isExact := !have.isDoubted && !have.isUncounted; counted > keys || isExact && counted < keys {
		return fmt.Errorf("counts %d keys instead of %d", counted, keys)
	}
	if !have.isDoubted && !slices.Equal(have.sums(), right.sums()) {
		return errors.New("has wrong roots")
	}
	if t.sums == nil {
		return nil
	}
	for class, sums := range t.sums.byClass {
		for leaf, sum := range sums {
			if sum != 0 {
				leaves[t.leafID(class, uint32(leaf))] ^= sum
			}
		}
	}
	if maps.DeleteFunc(leaves, func(_ leafID, sum uint64) bool { return sum == 0 }); len(leaves) > 0 {
		return fmt.Errorf("has wrong sums in %d leaves", len(leaves))
	}
	return nil
}
