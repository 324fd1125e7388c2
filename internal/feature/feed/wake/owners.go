package wake

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/ring"
)

// ownerCheckEvery is how often a hub checks the owners of its partitions. The check sends no messages.
const ownerCheckEvery = time.Second

// Cluster gives a Hub the local member's view of partition ownership and liveness.
type Cluster interface {
	// Owners returns the owners of a partition, and the epoch in which they have last changed.
	Owners(ring.PartitionID) ([]ring.MemberID, ring.Epoch)
	// Up reports whether a member can be reached. It is always true for the local member.
	Up(ring.MemberID) bool
}

// followedPartition is a partition that has followers.
type followedPartition struct {
	followers int
	// These fields are the result of the last check: the ring epoch in which the partition's owners
	// last changed, and the number of owners that were up.
	changed ring.Epoch
	up      int
}

// checkOwners wakes the readers of partitions whose owners have changed or gone down, and returns
// the time of the next check. Those readers might otherwise wait forever at a member that gets no
// more writes: a former owner, or an owner on this member's side of a network partition.
func (h *Hub) checkOwners(now time.Time) time.Time {
	if len(h.followed) == 0 {
		return time.Time{}
	}
	if now.Before(h.ownerCheckAt) {
		return h.ownerCheckAt
	}
	for _, p := range slices.Sorted(maps.Keys(h.followed)) {
		last := h.followed[p]
		changed, up := h.owners(p)
		if changed != last.changed || up < last.up {
			for _, f := range h.followers {
				f.MakeDue(p)
			}
		}
		last.changed, last.up = changed, up
	}
	h.ownerCheckAt = now.Add(ownerCheckEvery)
	return h.ownerCheckAt
}

func (h *Hub) owners(p ring.PartitionID) (changed ring.Epoch, up int) {
	owners, changed := h.cluster.Owners(p)
	for _, id := range owners {
		if h.cluster.Up(id) {
			up++
		}
	}
	return changed, up
}
