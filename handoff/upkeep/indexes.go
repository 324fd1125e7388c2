package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// indexBuildState tracks the building of indexes, one local vnode at a time. All
// members go through the partitions in the same order, so the number of partitions that can answer
// a query grows evenly.
type indexBuildState struct {
	// indexes holds the indexes by bucket type. The field "of" is the cluster state that they
	// were read from.
	indexes map[string]typeIndexes
	of      *state.State
	// pending has the partitions whose vnodes may have an index to build or to remove.
	pending map[ring.PartitionID]bool
	running bool
	due     time.Time
	sweep   indexSweepState
}

// typeIndexes is what decides which indexes the vnodes keep for a bucket type.
type typeIndexes struct {
	secondary replica.Indexes
	isOrdered bool
}

// indexSweepState tracks the removal of unused entries from the member-wide indexes.
type indexSweepState struct {
	pending, running bool
	due              time.Time
}

// sweepPauses is how many times longer than a pass of the sweep the pause after it lasts. A pass reads
// a whole index, so during a rebalancing it should serve many dropped partitions at once.
const sweepPauses = 4

// startIndexSweep begins a pass over an index that has unused entries. It lets builds go first: they
// are more urgent, and they visit every vnode that has yet to give up a removed index.
func (m *Machine) startIndexSweep() {
	s := &m.indexing.sweep
	if !s.pending || s.running || m.indexing.running || m.now.Before(s.due) {
		return
	}
	s.pending = false
	s.running = true
	began := m.now
	m.work(0, replica.SweepIndexes{}, func(_ replica.WorkAnswer, ok bool) {
		s.running = false
		s.due = m.now.Add(sweepPauses * m.now.Sub(began))
		if !ok {
			s.pending = true
			s.due = m.now.Add(m.config.Pace.Restore)
		}
	})
}

// startIndexing builds the indexes of the partitions that need it. A change in the set of
// indexes affects all partitions.
func (m *Machine) startIndexing() {
	x := &m.indexing
	if x.follow(m.clusterState()) {
		for _, p := range partitions(m.ring()) {
			x.pending[p] = true
		}
	}
	if x.running || len(x.pending) == 0 || m.now.Before(x.due) {
		return
	}
	x.running = true
	each(1, slices.Sorted(maps.Keys(x.pending)), func(p ring.PartitionID, done func()) {
		delete(x.pending, p)
		m.work(p, replica.BuildIndexes{}, func(_ replica.WorkAnswer, ok bool) {
			if !ok {
				x.pending[p] = true
				x.due = m.now.Add(m.config.Pace.Restore)
			}
			done()
		})
	}, func() { x.running = false })
}

// follow records the indexes of a cluster state, and reports whether they have changed.
func (x *indexBuildState) follow(clusterState *state.State) bool {
	if x.of == clusterState {
		return false
	}
	before := x.indexes
	x.of = clusterState
	x.indexes = make(map[string]typeIndexes)
	for name, t := range clusterState.BucketTypes {
		if t.Indexes != "" || t.Ordered {
			x.indexes[name] = typeIndexes{t.Indexes, t.Ordered}
		}
	}
	return !maps.Equal(before, x.indexes)
}

// work repeats a paged request to this member's vnode of p until the vnode is done or fails. The
// throttle paces the pages.
func (m *Machine) work(p ring.PartitionID, page replica.Message, then func(last replica.WorkAnswer, ok bool)) {
	askOwn(m, p, page, func(a replica.WorkAnswer, ok bool) {
		if ok && !a.Done {
			m.charge(a.Bytes, func() { m.work(p, page, then) })
		} else {
			then(a, ok)
		}
	})
}
