package sim

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// checkDrops looks at a batch that m is about to apply. If it drops the data of a whole partition
// of which m owned a slot, a majority of the owners must have each of its values that has to be
// there: a value at fewer owners is lost with the next disk, though every read still finds it.
func (w *world) checkDrops(m *member, b *storage.Batch) {
	for _, op := range b.Ops() {
		if op.Kind != storage.OpDeleteRange {
			continue
		}
		for i := range w.config.Partitions {
			p := ring.PartitionID(i)
			if lower, _ := storage.DataRange(uint32(p)); bytes.Equal(lower, op.Key) {
				w.checkDropped(m, p)
			}
		}
	}
}

func (w *world) checkDropped(m *member, p ring.PartitionID) {
	if w.check.loses {
		return // an owner may have lost its data after it was given them
	}
	owners := w.agreed.state.Ring.Owners(p)
	least := 1 // it was to get a slot, by a move that was cancelled: what came is a copy of its former owner's
	if m.owned[p] {
		least = len(owners)/2 + 1
	}
	if !slices.Contains(owners, m.id) {
		delete(m.owned, p)
	}
	at := valuesAt(m, p)
	for _, k := range slices.Sorted(maps.Keys(at)) {
		for _, v := range slices.Sorted(maps.Keys(at[k])) {
			if !w.check.owed[v] || w.check.replaced[v] {
				continue
			}
			w.reach("value dropped that owners have")
			has := 0
			for _, id := range owners {
				if id != m.id && valuesAt(w.byID[id], p)[k][v] {
					has++
				}
			}
			if has < least {
				w.check.violateKey(k, "%s drops %q, which %d of %d owners have", m.name, v, has, len(owners))
			}
		}
	}
}

// valuesAt are the values that a member's vnode of p stores, by key.
func valuesAt(m *member, p ring.PartitionID) map[string]map[string]bool {
	found := make(map[string]map[string]bool)
	for k, o := range m.objects(p) {
		if k.Type != bucketType {
			continue
		}
		found[k.Key] = make(map[string]bool)
		for _, s := range o.Siblings {
			found[k.Key][string(s.Value)] = true
		}
	}
	return found
}
