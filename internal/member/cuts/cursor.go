package cuts

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// transactionWatchCursor is the state of a transaction watch, which records the keys that transactions use
// while a backup runs. The backup sends the cursor with each call, so that any member can continue
// the watch. A member of release 0.8 drops Joined and Slots, and loses the watchers that need them.
type transactionWatchCursor struct {
	ID uint64
	// Round is the number of the next poll.
	Round int
	// Epoch, Types and Slots describe the cluster at the last poll. Types holds the strict bucket types
	// that the backup does not skip. Slots has the result of slotsOf for each partition.
	Epoch ring.Epoch
	Types map[string]bucketTypeLayout
	Slots [][]uint64 `json:",omitempty"`
	// Watchers lists the vnodes that have watched without a break since the last poll.
	Watchers partitionsByMember
	// Joined has the poll in which a watcher began, unless that was the first. A vnode counts its rounds
	// from there.
	Joined map[ring.MemberID]map[ring.PartitionID]int `json:",omitempty"`
}

// partitionsByMember is a set of vnodes.
type partitionsByMember map[ring.MemberID][]ring.PartitionID

func (m partitionsByMember) add(id ring.MemberID, partitions []ring.PartitionID) {
	if len(partitions) > 0 {
		m[id] = append(m[id], partitions...)
	}
}

// memberRound names the vnodes of one member whose watches are in the same round.
type memberRound struct {
	member ring.MemberID
	round  int
}

// bucketTypeLayout holds the properties of a bucket type whose change makes a gap in a watch.
type bucketTypeLayout struct {
	N           int
	Separator   string
	Seed        uint64
	HomeMovedIn ring.Epoch
	// Deletion tells the type from an earlier one of the same name.
	Deletion uint64 `json:",omitempty"`
}

func layoutsOf(clusterState *state.State, skipped []string) map[string]bucketTypeLayout {
	layouts := make(map[string]bucketTypeLayout)
	for name, t := range clusterState.BucketTypes {
		if t.Linearizable && !slices.Contains(skipped, name) {
			deletion := clusterState.DeletedTypes[name].Number
			layouts[name] = bucketTypeLayout{t.N, t.Separator, t.Sharing.Seed, t.Sharing.HomeMovedIn, deletion}
		}
	}
	return layouts
}

// slotsOf returns a fingerprint of each replica slot of p, which changes whenever the slot changes hands.
func slotsOf(r *ring.Ring, p ring.PartitionID) (slots []uint64) {
	for i, id := range r.Owners(p) {
		owner := binary.BigEndian.Uint64(id[:8]) ^ binary.BigEndian.Uint64(id[8:])
		slots = append(slots, owner^r.Arrival(ring.Slot{Partition: p, Index: i}))
	}
	return slots
}

func partitionsOf(r *ring.Ring, id ring.MemberID) (owned []ring.PartitionID) {
	for p := range ring.PartitionID(r.Partitions()) {
		if _, isOwner := r.SlotOf(p, id); isOwner {
			owned = append(owned, p)
		}
	}
	return owned
}

func newCursor(clusterState *state.State, skipped []string) transactionWatchCursor {
	return transactionWatchCursor{
		ID:    rand.Uint64(),
		Epoch: clusterState.Ring.Epoch(),
		Types: layoutsOf(clusterState, skipped),
	}
}

func refusal(format string, args ...any) error {
	return replica.Errorf(replica.KindPrecondition, format, args...)
}

// checkState returns an error if clusterState does not allow the backup to start or continue
// tracking transactions.
func (c *transactionWatchCursor) checkState(clusterState *state.State) error {
	switch {
	case !clusterState.Settings.BackupWholeTransactions:
		return refusal("the setting backup_whole_transactions is off")
	case clusterState.Ring.Epoch().Compare(c.Epoch) < 0:
		return replica.Errorf(replica.KindUnavailable,
			"can't track transactions for the backup: the member does not know the latest ring yet")
	}
	return nil
}

// formerSlots returns the result of slotsOf at the last poll, or nil if it is unknown or says nothing about r.
func (c *transactionWatchCursor) formerSlots(r *ring.Ring, p ring.PartitionID) []uint64 {
	switch {
	case r.Epoch().Generation != c.Epoch.Generation:
		return nil
	case r.OwnersChanged(p).Compare(c.Epoch) <= 0:
		return slotsOf(r, p)
	case int(p) < len(c.Slots):
		return c.Slots[p]
	}
	return nil
}

// dropMoved removes the watchers that have not kept their replica slots since the last poll.
func (c *transactionWatchCursor) dropMoved(r *ring.Ring) {
	for id, partitions := range c.Watchers {
		c.Watchers[id] = slices.DeleteFunc(partitions, func(p ring.PartitionID) bool {
			if int(p) >= r.Partitions() {
				return true
			}
			i := slices.Index(r.Owners(p), id)
			former := c.formerSlots(r, p)
			return i < 0 || i >= len(former) || former[i] != slotsOf(r, p)[i]
		})
	}
}

// rounds returns the watchers, by the round that they expect next.
func (c *transactionWatchCursor) rounds() map[memberRound][]ring.PartitionID {
	vnodes := make(map[memberRound][]ring.PartitionID)
	for id, partitions := range c.Watchers {
		for _, p := range partitions {
			to := memberRound{id, c.Round - c.Joined[id][p]}
			vnodes[to] = append(vnodes[to], p)
		}
	}
	return vnodes
}

// newWatchers returns the owners that are up, and don't watch. They are in round 0.
func (c *transactionWatchCursor) newWatchers(
	r *ring.Ring, alive map[ring.MemberID]bool,
) map[memberRound][]ring.PartitionID {
	vnodes := make(map[memberRound][]ring.PartitionID)
	for _, id := range r.Members() {
		missing := slices.DeleteFunc(partitionsOf(r, id), func(p ring.PartitionID) bool {
			return slices.Contains(c.Watchers[id], p)
		})
		if alive[id] && len(missing) > 0 {
			vnodes[memberRound{member: id}] = missing
		}
	}
	return vnodes
}

// advance ends a poll, in which the given watchers have reported, and the given owners have joined them.
func (c *transactionWatchCursor) advance(
	clusterState *state.State, skipped []string, reported, joined partitionsByMember,
) {
	c.Watchers = reported
	for id, partitions := range joined {
		c.Watchers.add(id, partitions)
		c.setJoined(id, partitions)
	}
	c.Round++
	c.Epoch = clusterState.Ring.Epoch()
	c.Types = layoutsOf(clusterState, skipped)
	c.Slots = nil
	for p := range ring.PartitionID(clusterState.Ring.Partitions()) {
		c.Slots = append(c.Slots, slotsOf(clusterState.Ring, p))
	}
}

func (c *transactionWatchCursor) setJoined(id ring.MemberID, partitions []ring.PartitionID) {
	if c.Round == 0 {
		return
	}
	if c.Joined == nil {
		c.Joined = make(map[ring.MemberID]map[ring.PartitionID]int)
	}
	if c.Joined[id] == nil {
		c.Joined[id] = make(map[ring.PartitionID]int)
	}
	for _, p := range partitions {
		c.Joined[id][p] = c.Round
	}
}
