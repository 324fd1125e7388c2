package history

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// A deletion leaves a tombstone until every owner has it, but the drop of a bucket leaves nothing. An owner that has missed
// the drop still has the values, and only the other owners' seen vectors show that these values are deleted. So a vnode that
// has to empty its seen vector before all owners have applied the drop must stop answering reads.
//
// For each class, two reserved entries in the seen vector tell whether all owners have applied all drops. Like any entry, they
// reach another owner only together with the removals that they stand for. The lowest byte of a reserved actor is the class.
const (
	// droppedActor is a reserved actor whose counter is the number of pages of keys that bucket drops have removed.
	droppedActor causal.Actor = 0xffff_ffff_ffff_e000
	// settledActor is a reserved actor whose counter says how many of the dropped pages all owners are known to have removed.
	settledActor causal.Actor = 0xffff_ffff_ffff_e100
)

// MissableOwners is the lowest number of owners at which one of them can miss the drop of a bucket. A drop needs a majority,
// and with fewer owners, a majority includes them all.
const MissableOwners = 3

// IsReserved reports whether an entry of a seen vector counts bucket drops or holds a Paxos ballot, instead of counting writes.
func IsReserved(e causal.Entry) bool { return e.Actor >= droppedActor }

// MarkDrop records that the open batch removes values of a class without leaving tombstones.
func (h *History) MarkDrop(class int) {
	if a := droppedActor | causal.Actor(class); len(h.ownersOf(class)) >= MissableOwners {
		h.AddSeen(causal.Vector{{Actor: a, Counter: h.sides[Owner].seen.Get(a) + 1}})
	}
}

// HasUnsettledDrops reports whether some owner may have missed a drop.
func (h *History) HasUnsettledDrops() bool { return len(h.unsettledDrops()) > 0 }

// unsettledDrops returns the droppedActor entry of each class in which some owner may have missed the drop of a bucket.
func (h *History) unsettledDrops() (marks causal.Vector) {
	seen := h.sides[Owner].seen
	for class := causal.Actor(1); int(class) <= h.view.Classes().Count(); class++ {
		if n := seen.Get(droppedActor | class); n > seen.Get(settledActor|class) {
			marks = append(marks, causal.Entry{Actor: droppedActor | class, Counter: n})
		}
	}
	return marks
}

// settleDrops records the drops that all owners have by now.
func (h *History) settleDrops() {
	for _, mark := range h.unsettledDrops() {
		if class := mark.Actor - droppedActor; h.HaveAllSeen(int(class), replica.Key{}, causal.Vector{mark}) {
			h.AddSeen(causal.Vector{{Actor: settledActor | class, Counter: mark.Counter}})
		}
	}
}
