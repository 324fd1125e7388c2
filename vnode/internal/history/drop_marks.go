package history

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A deletion leaves a tombstone until every owner has it, but the drop of a bucket leaves nothing.
// An owner that has missed the drop still has the values, and only the other owners' version
// vectors show that these values are deleted. So a vnode that has to empty its version vector
// before all owners have applied the drop must stop answering reads.
//
// For each class (the keys with the same replica count), two reserved entries in the version vector
// show whether all owners have applied all bucket drops. Another owner adopts these entries only
// after it has removed the dropped values. The lowest byte of a reserved actor ID is the class.
const (
	// droppedActor is a reserved actor. A bucket is dropped one page of keys at a time, and this
	// actor's counter counts the pages.
	droppedActor causal.Actor = 0xffff_ffff_ffff_e000
	// settledActor is a reserved actor. Its counter is the highest counter of droppedActor that all
	// owners are known to have reached.
	settledActor causal.Actor = 0xffff_ffff_ffff_e100
)

// MissableOwners is the smallest number of owners at which one of them can miss a bucket drop. A
// drop needs a majority, and a majority of one or two owners includes them all.
const MissableOwners = 3

// IsReserved reports whether a version vector's entry holds a count of bucket drops or a Paxos
// ballot. Other entries count writes.
func IsReserved(e causal.Entry) bool { return e.Actor >= droppedActor }

// MarkDrop records that the open batch removes values without leaving tombstones, from keys of the
// given replication class.
func (h *History) MarkDrop(class int) {
	if a := droppedActor | causal.Actor(class); len(h.ownersOf(class)) >= MissableOwners {
		h.AddSeen(causal.Vector{{Actor: a, Counter: h.sides[Owner].seen.Get(a) + 1}})
	}
}

// HasUnsettledDrops reports whether some owner may have missed the drop of a bucket, and so may still have its values.
func (h *History) HasUnsettledDrops() bool { return len(h.unsettledDrops()) > 0 }

// unsettledDrops returns the version vector entries that count bucket drops, but only those for
// which some owner may have missed a drop.
func (h *History) unsettledDrops() (marks causal.Vector) {
	seen := h.sides[Owner].seen
	for class := causal.Actor(1); int(class) <= h.view.Classes().Count(); class++ {
		if n := seen.Get(droppedActor | class); n > seen.Get(settledActor|class) {
			marks = append(marks, causal.Entry{Actor: droppedActor | class, Counter: n})
		}
	}
	return marks
}

// settleDrops records in the vnode's version vector which bucket drops all owners are known to have applied.
func (h *History) settleDrops() {
	for _, mark := range h.unsettledDrops() {
		if class := mark.Actor - droppedActor; h.HaveAllSeen(int(class), replica.Key{}, causal.Vector{mark}) {
			h.AddSeen(causal.Vector{{Actor: settledActor | class, Counter: mark.Counter}})
		}
	}
}
