package upkeep

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// corruptionTracker tracks the corrupt records that were found. Each is restored from the other owners'
// replicas.
type corruptionTracker struct {
	records         map[recordKey]*pendingRestore
	found, restored int64 // counts of corrupt records since the process started
}

// pendingRestore says when a corrupt record is to be restored, or that it is being restored now.
type pendingRestore struct {
	due       time.Time
	running   bool
	hasFailed bool // an attempt has failed
}

// recordKey names the record of a key in this member's vnode of a partition.
type recordKey struct {
	partition ring.PartitionID
	key       replica.Key
}

func (r recordKey) compare(other recordKey) int {
	return cmp.Or(cmp.Compare(r.partition, other.partition), cmp.Compare(r.key.Type, other.key.Type),
		cmp.Compare(r.key.Bucket, other.key.Bucket), cmp.Compare(r.key.Key, other.key.Key))
}

// recordCorruption schedules a restore for key k of partition p, whose record was found to be
// corrupt.
func (m *Machine) recordCorruption(p ring.PartitionID, k replica.Key) {
	if _, known := m.corruption.records[recordKey{p, k}]; !known {
		m.corruption.records[recordKey{p, k}] = &pendingRestore{due: m.now}
		m.corruption.found++
	}
}

// forgetCorruption forgets the corrupt records of a partition whose data was dropped.
func (m *Machine) forgetCorruption(p ring.PartitionID) {
	maps.DeleteFunc(m.corruption.records, func(r recordKey, _ *pendingRestore) bool { return r.partition == p })
}

// startRestores begins to restore the corrupt records that are due.
func (m *Machine) startRestores() {
	if len(m.corruption.records) == 0 {
		return
	}
	for _, r := range slices.SortedFunc(maps.Keys(m.corruption.records), recordKey.compare) {
		if !m.hasCapacityFor(handoff.KindRestore) {
			return
		}
		if at := m.corruption.records[r]; !at.running && !m.now.Before(at.due) {
			at.running = true
			m.restore(r, at)
		}
	}
}

// hasCorruption reports whether a corrupt record of p is still to be restored.
func (m *Machine) hasCorruption(p ring.PartitionID) bool {
	for r := range m.corruption.records {
		if r.partition == p {
			return true
		}
	}
	return false
}

// FailedRestores returns a new op for each corrupt record of p that could not be restored from the
// other owners. The caller runs these ops if an operator accepts that writes may be lost. It need
// not report back: the machine's next retry finds the records intact.
func (m *Machine) FailedRestores(p ring.PartitionID) []*handoff.Restore {
	var ops []*handoff.Restore
	for _, r := range slices.SortedFunc(maps.Keys(m.corruption.records), recordKey.compare) {
		if r.partition == p && m.corruption.records[r].hasFailed {
			ops = append(ops, m.newRestore(r))
		}
	}
	return ops
}

func (m *Machine) newRestore(r recordKey) *handoff.Restore {
	t := m.clusterState().BucketTypes[r.key.Type]
	owners := m.ring().FirstOwners(r.partition, t.N)
	if t.Linearizable {
		return handoff.NewStrictRestore(m.config.Self, r.partition, r.key, m.afterArrival(r.partition, owners))
	}
	return handoff.NewRestore(m.config.Self, r.partition, r.key, owners)
}

func (m *Machine) restore(r recordKey, at *pendingRestore) {
	m.transfer(r.partition, m.newRestore(r), func(err error) {
		at.running = false
		if err != nil {
			at.due = m.now.Add(m.config.Pace.Restore)
			at.hasFailed = true
			return
		}
		m.corruption.restored++
		if m.corruption.records[r] == at {
			delete(m.corruption.records, r)
		}
	})
}

// afterArrival returns the owners of p as they will be once an incoming move to this member has
// finished. Restoring a strict key needs answers from all other owners. Including the replica
// slot's old owner would deadlock: that owner stops answering once it is fenced, and the move can't
// finish until the key is restored.
func (m *Machine) afterArrival(p ring.PartitionID, owners []ring.MemberID) []ring.MemberID {
	move := movesByPartition(m.clusterState())[p]
	i := slices.Index(owners, move.From)
	if move.To != m.config.Self || move.Rebuild || i < 0 || len(owners) == 1 {
		return owners
	}
	return slices.Replace(slices.Clone(owners), i, i+1, m.config.Self)
}
