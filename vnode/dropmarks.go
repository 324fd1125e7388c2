package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// A tombstone stays until every owner has it, but a drop leaves nothing. Until the owners that missed a drop are compared, only
// seen refutes their values. A vnode that has to empty its seen meanwhile must therefore stop answering reads.
//
// Two reserved entries of seen, for each class, tell whether that is so. Like all of seen, they spread only with the removals
// that they stand for. The lowest byte of each actor is the class.
const (
	// droppedActor counts the pages that were dropped.
	droppedActor causal.Actor = 0xffff_ffff_ffff_e000
	// settledActor has the count that all owners are known to have reached.
	settledActor causal.Actor = 0xffff_ffff_ffff_e100
	// missableOwners is the lowest number of owners of which a majority leaves one out.
	missableOwners = 3
)

// markDrop notes that the open batch drops a page of keys.
func (p *partition) markDrop(class int) {
	if a := droppedActor | causal.Actor(class); len(p.view.OwnersOf(p.id, class)) >= missableOwners {
		p.asOwner.addSeen(causal.Vector{{Actor: a, Counter: p.asOwner.seen.Get(a) + 1}})
		p.saveSeen()
	}
}

// mayRefuteDropped reports whether the vnode has a slot, or is about to serve one, in a partition where an owner can miss a drop.
func (p *partition) mayRefuteDropped() bool {
	isAboutTo := p.slot.hasArrived && p.view.Moves[p.id].To == p.view.Self
	return (p.role().IsOwner || isAboutTo) && len(p.view.Ring.Owners(p.id)) >= missableOwners
}

// refutesDropped reports whether reads depend on this vnode's seen, because another owner may have missed a drop.
func (p *partition) refutesDropped() bool { return p.mayRefuteDropped() && len(p.unsettledDrops()) > 0 }

// unsettledDrops returns the entries of droppedActor that some owner may not have reached.
func (p *partition) unsettledDrops() (marks causal.Vector) {
	for class := causal.Actor(1); int(class) <= p.view.Classes().Count(); class++ {
		if n := p.asOwner.seen.Get(droppedActor | class); n > p.asOwner.seen.Get(settledActor|class) {
			marks = append(marks, causal.Entry{Actor: droppedActor | class, Counter: n})
		}
	}
	return marks
}

// settleDrops notes the drops that all owners have by now.
func (p *partition) settleDrops() {
	for _, mark := range p.unsettledDrops() {
		if class := mark.Actor - droppedActor; p.haveAllSeen(int(class), replica.Key{}, causal.Vector{mark}) {
			p.asOwner.addSeen(causal.Vector{{Actor: settledActor | class, Counter: mark.Counter}})
			p.saveSeen()
		}
	}
}
