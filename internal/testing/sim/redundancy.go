package sim

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// checkDrops looks at a batch that m is about to apply. If the batch drops a range of keys of a
// partition of which m owned a slot, a majority of the owners must have each acknowledged value in
// the range. A value at fewer owners is lost with the next disk, though every read still finds it.
func (w *world) checkDrops(m *member, b *storage.Batch) {
	for _, op := range b.Ops() {
		if op.Kind != storage.OpDeleteRange {
			continue
		}
		for i := range w.config.Partitions {
			p := ring.PartitionID(i)
			if lower, _ := storage.DataRange(uint32(p)); bytes.HasPrefix(op.Key, lower) {
				w.checkDropped(m, p, op.Key)
			}
		}
	}
}

// checkDropped checks the objects of p whose keys in storage begin with prefix: all, or those of one bucket type.
func (w *world) checkDropped(m *member, p ring.PartitionID, prefix []byte) {
	if w.check.loses {
		return // an owner may have lost its data after it was given them
	}
	clusterState, owned := w.raft.state, m.owned[p]
	if all, _ := storage.DataRange(uint32(p)); !bytes.Equal(prefix, all) {
		w.reach("surplus dropped")
	} else if !slices.Contains(clusterState.Ring.Owners(p), m.id) {
		delete(m.owned, p)
	}
	for k, o := range m.objects(p) {
		if ofType, _ := storage.TypeRange(uint32(p), []byte(k.Type)); !bytes.HasPrefix(ofType, prefix) {
			continue
		}
		for _, s := range o.Siblings {
			n := w.owedTo(k, s)
			if n == 0 {
				continue
			}
			w.reach("value dropped that owners have")
			// A slot may just have been added, whose owner is still catching up.
			least := min(len(clusterState.Ring.FirstOwners(p, n)), len(m.state.Ring.FirstOwners(p, n)))/2 + 1
			if !owned {
				least = 1 // m has a copy for n=all, or the data of a move that was cancelled
			}
			has := m.othersStoring(clusterState.Ring.FirstOwners(p, n), p, k, s.Value)
			if known := m.state.Ring; known.Epoch().Generation < clusterState.Ring.Epoch().Generation {
				// A recovery may have gone back to earlier owners, and m has not heard of it. The
				// result is the same as if m had dropped its data just before the recovery.
				has = max(has, m.othersStoring(known.FirstOwners(p, n), p, k, s.Value))
			}
			if has < least {
				w.check.violateKey(k.Key, "%s drops %q of type %s, which %d of %d owners have",
					m.name, s.Value, k.Type, has, n)
			}
		}
	}
}

// owedTo returns the number of owners of k if s is an acknowledged value that no write has replaced, and 0 otherwise.
func (w *world) owedTo(k replica.Key, s causal.Sibling) int {
	v := string(s.Value)
	if w.check.owed[v] && w.check.replacers[v] == 0 {
		return w.replicasMax()
	}
	for _, t := range w.tables {
		for _, r := range t.rows {
			if r.key == k && !t.isSet() && r.unchangedSince(w.now) && slices.Contains(r.values, v) {
				return t.of.N
			}
		}
	}
	return 0
}

// othersStoring returns how many of the owners, apart from m, have a value of k on their disks.
func (m *member) othersStoring(owners []ring.MemberID, p ring.PartitionID, k replica.Key, value []byte) int {
	n := 0
	for _, id := range owners {
		if id != m.id && m.w.byID[id].stores(p, k, value) {
			n++
		}
	}
	return n
}

// stores reports whether the member's vnode of p has a value of k on its disk. A disk that can't be
// read at present counts as having it.
func (m *member) stores(p ring.PartitionID, k replica.Key, value []byte) bool {
	found := false
	err := vnode.Find(m.disk, p, 0, func(f vnode.Found) bool {
		if f.Item.Key != k {
			return true
		}
		o, err := causal.DecodeObject(f.Item.Object)
		found = err != nil ||
			slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return bytes.Equal(s.Value, value) })
		return false
	})
	return found || err != nil
}
