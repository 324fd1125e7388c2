package upkeep

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// decommissionState takes this member out of the cluster once it is leaving and holds nothing that others need.
type decommissionState struct {
	running bool // the hints are being counted, or the removal is being proposed
	due     time.Time
}

// leave proposes to remove this member from the cluster, if it is leaving, owns no replica slot,
// and holds no data and no hints for others.
func (m *Machine) leave() {
	if m.leaving.running || m.now.Before(m.leaving.due) || !m.clusterState().Members[m.config.Self].Leaving {
		return
	}
	if len(m.former.suspects) > 0 || slices.Contains(m.ring().Members(), m.config.Self) {
		return
	}
	m.leaving = decommissionState{running: true, due: m.now.Add(m.config.Pace.Former)}
	m.countHints(func(none bool) {
		if !none {
			m.leaving.running = false
			m.hints.due = m.now // only hints delay the removal, so deliver them without waiting for hint_every
			return
		}
		m.propose(state.Command{
			RemoveMember: &state.RemoveMember{ID: m.config.Self},
		}, func(error) { m.leaving.running = false })
	})
}

// countsAtOnce is how many vnodes a decommissioning member asks for their hint counts concurrently.
// Under load, each answer takes many milliseconds.
const countsAtOnce = 32

// countHints passes true to the callback if this member keeps no hints for others, and every vnode
// knows that the member is leaving. Until a vnode knows that, it accepts new hints.
func (m *Machine) countHints(then func(none bool)) {
	none := true
	each(countsAtOnce, partitions(m.ring()), func(p ring.PartitionID, done func()) {
		if !none {
			done()
			return
		}
		m.askHints(p, func(a replica.HintCountAnswer, ok bool) {
			none = none && ok && a.Leaving && !slices.ContainsFunc(a.Count, func(n int64) bool { return n > 0 })
			done()
		})
	}, func() { then(none) })
}

// partitions returns the ids of all partitions.
func partitions(r *ring.Ring) []ring.PartitionID {
	all := make([]ring.PartitionID, r.Partitions())
	for p := range all {
		all[p] = ring.PartitionID(p)
	}
	return all
}
