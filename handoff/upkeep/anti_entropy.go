package upkeep

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// antiEntropyState schedules the anti-entropy sessions of this member's vnodes with those of the other
// owners. These sessions give all owners the same data.
type antiEntropyState struct {
	schedule *handoff.Schedule
	// inProgress has the partitions that are being compared. Each partition is compared with one
	// other owner at a time, because two owners would send this member the same objects.
	inProgress map[ring.PartitionID]bool

	// The following fields are the inputs from which the schedule was built, kept to detect changes.
	epoch   ring.Epoch
	every   time.Duration
	holders []ring.MemberID
	up      map[ring.MemberID]bool
	// starts is each member's start count from the cluster state. If there is no connection to a
	// member, a change in this count is the only sign that it was down.
	starts map[ring.MemberID]uint64
}

func newAntiEntropyState(random func() float64) antiEntropyState {
	return antiEntropyState{
		schedule: handoff.NewSchedule(0, random), inProgress: make(map[ring.PartitionID]bool),
		up: make(map[ring.MemberID]bool), starts: make(map[ring.MemberID]uint64),
	}
}

// followOwners rebuilds the anti-entropy schedule if the owners have changed. It also schedules
// early sessions with members that have become reachable again.
func (m *Machine) followOwners() {
	c, clusterState := &m.antiEntropy, m.clusterState()
	holders := CopyHolders(clusterState)
	var back []ring.MemberID
	changed := false
	for _, id := range membersOf(clusterState) {
		up := m.reaches(id)
		changed = changed || up != c.up[id]
		starts := clusterState.Members[id].Starts
		if up && (!c.up[id] || starts != c.starts[id]) {
			back = append(back, id)
		}
		c.up[id], c.starts[id] = up, starts
	}
	// Reachability matters only if non-owners hold copies of keys (bucket types with n=all).
	// Anti-entropy with those members is the job of the partition's first reachable owner.
	changed = changed && len(holders) > 0
	ringChanged := c.epoch != clusterState.Ring.Epoch()
	intervalChanged := c.every != clusterState.Settings.AntiEntropyEvery
	if changed || ringChanged || intervalChanged || !slices.Equal(c.holders, holders) {
		c.epoch = clusterState.Ring.Epoch()
		c.every = clusterState.Settings.AntiEntropyEvery
		c.holders = holders
		c.schedule.Set(m.now, c.every, Pairs(clusterState, m.config.Self, m.reaches))
	}
	for _, id := range back {
		// Run hinted handoff now, so that the returning member gets its hints before anti-entropy starts.
		m.hints.due = m.now
		c.schedule.Soon(m.now, id)
	}
}

// Pairs returns the anti-entropy sessions that the given member initiates. The function up reports
// whether a member is reachable, and may be called for the given member itself.
func Pairs(clusterState *state.State, self ring.MemberID, up func(ring.MemberID) bool) []handoff.Pair {
	return append(handoff.Pairs(clusterState.Ring, self),
		handoff.CopyPairs(clusterState.Ring, self, CopyHolders(clusterState), up)...)
}

// startCompares begins the anti-entropy sessions that are due. Vnodes that lack data come first. Their
// sessions don't wait for transfers of other kinds, such as moves.
func (m *Machine) startCompares() {
	for m.hasCapacityFor(handoff.KindAntiEntropy) {
		pair, ok := m.nextRefill()
		if !ok && m.hasCapacity() {
			pair, ok = m.antiEntropy.schedule.Next(m.now)
		}
		if !ok {
			return
		}
		if !m.reaches(pair.Peer) {
			m.antiEntropy.schedule.Done(m.now, pair, false)
			continue
		}
		m.compare(Compare{Pair: pair})
	}
}

// Compare asks the machine to compare a partition with another owner now. The caller sends this
// event when an operator asks for a repair. The machine uses the same type for the anti-entropy
// sessions that it schedules itself.
type Compare struct {
	Pair handoff.Pair
	// BucketType, if not empty, limits the anti-entropy session to one bucket type.
	BucketType string
	// The field Then is an optional callback that runs when the session has ended. Its argument busy is
	// true if the session could not begin, because one of the vnodes was in another session or a Merkle
	// tree check.
	Then func(progress handoff.Progress, busy bool, err error)
}

// compare begins an anti-entropy session, unless one of the same partition is in progress.
func (m *Machine) compare(c Compare) {
	pair := c.Pair
	ended := func(progress handoff.Progress, same, busy bool, err error) {
		if busy {
			m.antiEntropy.schedule.Busy(m.now, pair)
		} else {
			m.antiEntropy.schedule.Done(m.now, pair, same)
		}
		m.refilled(pair, same)
		if c.Then != nil {
			c.Then(progress, busy, err)
		}
	}
	if m.antiEntropy.inProgress[pair.Partition] || m.losses.unchecked[pair.Partition] || !m.losses.asked {
		ended(handoff.Progress{}, false, true,
			replica.ReasonBeingCompared.Errorf("can't start anti-entropy: partition %d is being compared or checked already", pair.Partition))
		return
	}
	clusterState, secondLook := m.clusterState(), m.config.SecondLook
	if m.losses.lacking[pair.Partition] != nil {
		secondLook = 0 // don't wait for writes in flight: most differences are due to the data loss
	}
	x := handoff.NewSession(handoff.SessionConfig{
		Partition:     pair.Partition,
		Self:          m.config.Self,
		Peer:          pair.Peer,
		SelfSlot:      slotOf(clusterState.Ring, pair.Partition, m.config.Self),
		PeerSlot:      slotOf(clusterState.Ring, pair.Partition, pair.Peer),
		Replicas:      clusterState.Ring.Replicas(),
		FirstReplicas: clusterState.Ring.FirstReplicas(),
		Leaves:        m.leaves(),
		BucketType:    c.BucketType,
		Class:         replica.ClassesOf(clusterState.Ring).Of(clusterState.BucketTypes[c.BucketType]),
		SecondLook:    secondLook,
		Sending:       m.config.Sending,
	})
	m.antiEntropy.inProgress[pair.Partition] = true
	m.transfer(pair.Partition, x, func(err error) {
		delete(m.antiEntropy.inProgress, pair.Partition)
		ended(x.Progress(), err == nil && x.Agreed(), x.Busy(), err)
	})
}

// slotOf returns the replica slot of partition p that member id owns, or the number of slots if it
// owns none.
func slotOf(r *ring.Ring, p ring.PartitionID, id ring.MemberID) int {
	if slot, ok := r.SlotOf(p, id); ok {
		return slot
	}
	return r.Replicas()
}

// membersOf returns the ids of all members, in order.
func membersOf(clusterState *state.State) []ring.MemberID {
	ids := make([]ring.MemberID, 0, len(clusterState.Members))
	for id := range clusterState.Members {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, ring.MemberID.Compare)
	return ids
}

// CopyHolders returns the members that keep copies of the n=all keys of partitions that they don't
// own, sorted by id. If any bucket type has n=all, these are all members that store data. Otherwise
// there are none.
func CopyHolders(clusterState *state.State) []ring.MemberID {
	everywhere := false
	for _, t := range clusterState.BucketTypes {
		everywhere = everywhere || t.Everywhere
	}
	if !everywhere {
		return nil
	}
	return slices.DeleteFunc(membersOf(clusterState), func(id ring.MemberID) bool {
		return !clusterState.Members[id].StoresForOthers()
	})
}
