package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// NewDrop returns the op that drops a bucket in partition p. The bucket's type must exist in the cluster state.
func NewDrop(
	c Config, clusterState *state.State, p ring.PartitionID, bucket replica.Key, up func(ring.MemberID) bool,
) *handoff.Drop {
	return handoff.NewDrop(handoff.DropConfig{
		Type:   bucket.Type,
		Bucket: bucket.Bucket,
		Owners: clusterState.Ring.FirstOwners(p, clusterState.BucketTypes[bucket.Type].N),
		Up:     func(id ring.MemberID) bool { return id == c.Self || up(id) },
		Session: handoff.SessionConfig{
			Partition:     p,
			Replicas:      clusterState.Ring.Replicas(),
			FirstReplicas: clusterState.Ring.FirstReplicas(),
			Leaves:        c.leaves(clusterState.Ring),
			Sending:       c.Sending,
			// Use a shorter pause than routine anti-entropy, because a client is waiting, and under
			// load each partition pauses several times.
			SecondLook: c.SecondLook / 10,
		},
	})
}

// deletedTypeCleanup removes this member's data of deleted bucket types, and then records that in
// the cluster state.
type deletedTypeCleanup struct {
	// settled is the last cluster state in which this member had no deleted type to clear.
	settled *state.State
	running bool
	due     time.Time
}

// clearsAtOnce is how many vnodes remove the keys of a deleted bucket type concurrently, so that
// they share disk syncs.
const clearsAtOnce = 4

func (m *Machine) startClearing() {
	c, clusterState := &m.clearing, m.clusterState()
	if c.running || c.settled == clusterState || m.now.Before(c.due) {
		return
	}
	var held []replica.ClearType
	for _, name := range slices.Sorted(maps.Keys(clusterState.DeletedTypes)) {
		if deleted := clusterState.DeletedTypes[name]; slices.Contains(deleted.Holders, m.config.Self) {
			held = append(held, replica.ClearType{Name: name, Number: deleted.Number})
		}
	}
	if len(held) == 0 {
		c.settled = clusterState
		return
	}
	c.running = true
	each(1, held, m.clearType, func() {
		c.running = false
		c.due = m.now.Add(m.config.Pace.Refill)
	})
}

// clearType removes the keys of a deleted bucket type. It visits the vnodes of all partitions,
// because any of them may have hints, or objects from a replica slot that it once owned.
func (m *Machine) clearType(page replica.ClearType, then func()) {
	isClear := true
	var floor uint64
	each(clearsAtOnce, partitions(m.ring()), func(p ring.PartitionID, done func()) {
		m.work(p, page, func(last replica.WorkAnswer, ok bool) {
			floor = max(floor, last.VersionFloor)
			isClear = isClear && ok
			done()
		})
	}, func() {
		if !isClear {
			then()
			return
		}
		maps.DeleteFunc(m.corruption.records, func(r recordKey, _ *pendingRestore) bool {
			return r.key.Type == page.Name
		})
		cleared := state.TypeCleared{Name: page.Name, Number: page.Number, By: m.config.Self}
		m.raiseVersionFloor(floor, func(err error) {
			if err != nil {
				then()
				return
			}
			m.propose(state.Command{TypeCleared: &cleared}, func(error) { then() })
		})
	})
}

// settingsPause is the delay before retrying a change of settings that conflicted with another
// member's change.
const settingsPause = 100 * time.Millisecond

// raiseVersionFloor raises the cluster-wide minimum for the versions of strict keys, so that a
// recreated bucket type never repeats a version of the deleted one. The vnodes can't ensure that on
// their own, because the new type may put a key into another partition or replication class.
func (m *Machine) raiseVersionFloor(floor uint64, then func(error)) {
	raise, isNeeded := m.clusterState().RaiseVersionFloor(floor)
	if !isNeeded {
		then(nil)
		return
	}
	m.propose(raise, func(err error) {
		if err == nil || replica.KindOf(err) != replica.KindAborted {
			then(err)
			return
		}
		m.do(Pause{For: settingsPause}, func(Done) { m.raiseVersionFloor(floor, then) })
	})
}

// emptiedBuckets tracks the buckets from which vnodes have removed much data, so that their disk space can
// be reclaimed.
type emptiedBuckets struct {
	buckets map[recordKey]bool // only the partition, type and bucket are set
	running bool
	// due is when to reclaim the space. It is postponed after each removal, so that compaction does not
	// slow down a bucket drop, and rewrites each SSTable only once.
	due time.Time
}

// ReclaimBucket is an action: the store frees the disk space of one bucket's deleted data in a
// partition.
type ReclaimBucket struct {
	Partition ring.PartitionID
	Bucket    replica.Key
	// WithIndexes adds the bucket's entries in the member-wide indexes, which all partitions share. If
	// Bucket names only a type, it adds those of all buckets.
	WithIndexes bool
}

// emptiedMax is the maximum size of emptiedBuckets.buckets. The space of any further buckets is
// reclaimed by ordinary compactions.
const emptiedMax = 1 << 16

func (m *Machine) recordEmptied(p ring.PartitionID, k replica.Key) {
	if e := &m.emptied; len(e.buckets) < emptiedMax {
		e.buckets[recordKey{p, replica.Key{Type: k.Type, Bucket: k.Bucket}}] = true
		e.due = m.now.Add(m.config.Pace.Refill)
	}
}

func (m *Machine) startReclaimingBuckets() {
	e := &m.emptied
	if e.running || len(e.buckets) == 0 || m.now.Before(e.due) {
		return
	}
	e.running = true
	hasBegun := make(map[replica.Key]bool)
	each(1, slices.SortedFunc(maps.Keys(e.buckets), recordKey.compare), func(b recordKey, done func()) {
		delete(e.buckets, b)
		reclaim := ReclaimBucket{Partition: b.partition, Bucket: b.key, WithIndexes: !hasBegun[b.key]}
		hasBegun[b.key] = true
		m.do(reclaim, func(Done) { done() })
	}, func() { e.running = false })
}
