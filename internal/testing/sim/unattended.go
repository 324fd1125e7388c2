package sim

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// awaitRepair checks that the members repair everything by themselves once faults have ended. The
// steps that follow it (repair.go) tell members to deliver and compare, and would hide that upkeep
// no longer does.
func (w *world) awaitRepair() {
	w.await(2*time.Second, func() string {
		for p := range w.config.Partitions {
			if left := w.unrepaired(ring.PartitionID(p)); left != "" {
				return fmt.Sprintf("partition %d is not repaired: %s", p, left)
			}
		}
		if w.config.Workloads.HasOnlyStrict() {
			return w.strictLeftovers() // with other workloads, the wait would cost too much: finalStrict checks it
		}
		return ""
	})
}

// unrepaired looks at all disks, and describes something that upkeep still has to do for a
// partition. It returns "" if no hints and no expired values are left, and each value is stored
// exactly at the members that should hold it.
func (w *world) unrepaired(p ring.PartitionID) string {
	stored := make(map[string][]string) // the names of the members that store a value
	types := make(map[string]string)    // the bucket type of a value
	for _, m := range w.serving() {
		if m.hasHints(p) {
			return m.name + " has hints"
		}
		for k, o := range m.objects(p) {
			if o.Live() && !o.LiveAt(w.now.UnixMilli()) {
				return fmt.Sprintf("%s has %q, which has expired", m.name, k)
			}
			for _, s := range o.Siblings {
				if !s.Tombstone && k.Type != counterType { // each owner folds records in its own time
					value := fmt.Sprintf("%q of %q, written as %v,", s.Value, k, s.Dot)
					stored[value], types[value] = append(stored[value], m.name), k.Type
				}
			}
		}
	}
	for _, value := range slices.Sorted(maps.Keys(stored)) {
		if want := w.holders(p, types[value]); !slices.Equal(stored[value], want) {
			return fmt.Sprintf("%s is at %v instead of %v", value, stored[value], want)
		}
	}
	return ""
}

// holders returns the names of the members that should hold the keys of a bucket type in a partition.
func (w *world) holders(p ring.PartitionID, typeName string) []string {
	clusterState := w.raft.state
	t := clusterState.BucketTypes[typeName]
	var names []string
	for _, m := range w.serving() {
		if clusterState.Ring.IsOwner(p, t.N, m.id) || (t.Everywhere && clusterState.Members[m.id].StoresForOthers()) {
			names = append(names, m.name)
		}
	}
	return names
}

// hasHints reports whether the member's disk has a hint for some owner of p.
func (m *member) hasHints(p ring.PartitionID) bool {
	found := false
	for slot := range m.w.replicasMax() {
		lower, upper := storage.HintRange(uint32(p), uint8(slot))
		if err := m.disk.Scan(lower, upper, func(_, _ []byte) bool { found = true; return false }); err != nil {
			panic(err) // faults have ended
		}
	}
	return found
}

// objects yields the objects of p on the member's disk, as far as they can be read.
func (m *member) objects(p ring.PartitionID) iter.Seq2[replica.Key, causal.Object] {
	return func(yield func(replica.Key, causal.Object) bool) {
		_ = vnode.Find(m.disk, p, 0, func(f vnode.Found) bool {
			o, err := causal.DecodeObject(f.Item.Object)
			return f.Err != nil || err != nil || yield(f.Item.Key, o)
		})
	}
}
