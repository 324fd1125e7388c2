package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// SlotStatus is a vnode's local record of how far it has received or given away its slot (its
// replica of the partition). The zero value is the status of a vnode that has never taken part in a
// move (handoff).
//
// The methods of SlotStatus decide which requests the vnode admits, and how the status changes.
// They have no side effects: the vnode carries out what they return (move.go). They are exported so
// that internal/testing/model/moves can explore them exhaustively.
//
// Invariant: assume that an owner got its replica slot through move (handoff) M. The owner has all
// acknowledged writes of the slot if and only if the field arrival equals M, hasArrived is set, and
// ownership.isIncomplete is false. If the slot has had the same owner since the cluster's first
// ring, that owner has everything unless wasDropped is set, the status is unknownStatus, or the
// vnode is incomplete.
type SlotStatus struct {
	// arrival is the number of the move (handoff) that brought or is bringing the replica slot to
	// this vnode, or 0.
	arrival uint64
	// hasArrived says that the vnode has taken over the replica slot. After a move, this means that the old
	// owner is fenced and that all of its data is here. A rebuild takes the slot before any data
	// has come, and ownership.isIncomplete then says whether data is missing.
	hasArrived bool
	// fence is the number of the move (handoff) that took the replica slot away, or is taking it away; 0
	// for none. It stays set until the vnode takes a slot again or drops the former slot's data.
	// Until then, the vnode may hold the only copy of some writes.
	fence uint64
	// keptObjects is true if the vnode still had objects from an earlier ownership when the incoming
	// handoff began. The field fence does not always show that, because a disaster recovery removes an
	// owner without fencing it.
	keptObjects bool
	// wasDropped is true if the vnode has dropped its data. A disaster recovery may later restore an
	// older ring in which this member is an owner. The flag then shows that the member lacks the data.
	wasDropped bool
	// isCopy is true if the vnode is not an owner, and stores only the bucket types that are replicated
	// to every member. It serves no reads until it has finished anti-entropy with an owner.
	isCopy bool
	// hasKeys is true if the incoming handoff has delivered any keys. It resumes after lastKey.
	hasKeys bool
	lastKey replica.Key
}

// SlotChange is what a vnode has to do for a request that it accepts.
type SlotChange struct {
	// Next is the new status.
	Next SlotStatus
	// Resets is true if the vnode must first drop its objects and all its state as an owner, and
	// begin a new incarnation, so that earlier anti-entropy sessions no longer count.
	Resets bool
	// KeepsObjects exempts the objects from the reset that the field Resets asks for. They date from an
	// earlier ownership, and some may have no other copy. Anti-entropy detects those that are outdated.
	KeepsObjects bool
	// LacksData says that the vnode has to get its replica's data from the other owners.
	LacksData bool
}

// NothingToKeep records that no objects from an earlier ownership need to be preserved: it clears
// KeepsObjects. Call it if the vnode turns out to have no objects.
func (c *SlotChange) NothingToKeep() {
	c.KeepsObjects = false
	c.Next.keptObjects = false
}

// unknownStatus is the status of a vnode that lost its stored status while it was no owner. It may
// have objects from an earlier ownership, or may have dropped or lost them. The zero value would
// say that the vnode has all data of its slot in the cluster's first ring, which a disaster recovery
// can restore.
var unknownStatus = SlotStatus{keptObjects: true}

// LostSlotStatus returns the status to assume for a vnode whose stored status was lost. An owner
// that is handing off its replica slot counts as fenced (no longer serving). It may have been
// fenced before it lost its status, and in that case the slot may go to the new owner at any time.
func LostSlotStatus(r *Role) SlotStatus {
	if !r.IsOwner {
		return unknownStatus
	}
	s := SlotStatus{arrival: r.Arrival, hasArrived: true}
	if r.HandsOver() {
		s.fence = r.Move.Number
	}
	return s
}

// Holds reports whether an owner's vnode has taken over the slot (replica) that the ring assigns to
// it. If so, the vnode either has the data, or knows that data is missing and is fetching it from
// the other owners.
func (s *SlotStatus) Holds(r *Role) bool {
	if *s == unknownStatus {
		return false
	}
	if r.Arrival == 0 {
		return !s.wasDropped && !s.isCopy && (s.arrival == 0 || s.hasArrived)
	}
	return s.arrival == r.Arrival && s.hasArrived
}

// IsFenced reports whether the vnode is handing its replica off to a new owner, and has stopped
// serving it.
func (s *SlotStatus) IsFenced(r *Role) bool {
	return r.Gives && s.fence == r.Move.Number
}

// BeginMove begins or continues a move at the new owner. It reports false if that move is not in progress.
func (s *SlotStatus) BeginMove(r *Role, from ring.MemberID, m replica.BeginMove) (SlotChange, bool) {
	if !r.Gets || r.Move.Number != m.Move || r.Move.From != from || r.IsOwner {
		return SlotChange{}, false
	}
	return s.beginArrival(m.Move), true
}

// beginArrival prepares the vnode to receive the data of a replica slot, unless it is already
// prepared for the same move (handoff).
func (s *SlotStatus) beginArrival(move uint64) SlotChange {
	if s.arrival == move && !s.wasDropped && !s.isCopy && *s != unknownStatus {
		return SlotChange{Next: *s}
	}
	// Keep s.fence, which records an earlier outgoing handoff, until the incoming one is complete. The
	// incoming handoff may still be cancelled.
	keeps := s.mayHaveOwned()
	return SlotChange{
		Next:         SlotStatus{arrival: move, fence: s.fence, keptObjects: keeps},
		Resets:       true,
		KeepsObjects: keeps,
	}
}

// mayHaveOwned reports whether the vnode may have acknowledged some of its objects as an owner.
// Such objects are only dropped after a majority of their owners has them. The result is false for
// a non-owner's copy of the n=all bucket types, and for objects from an unfinished handoff.
//
// If a handoff to this vnode was completed and then cancelled, the vnode never served as an owner.
// mayHaveOwned still returns true, because the status looks the same as that of an owner removed by
// a disaster recovery.
func (s *SlotStatus) mayHaveOwned() bool {
	if s.isCopy || s.wasDropped {
		return false
	}
	return s.arrival == 0 || s.hasArrived || s.fence != 0 || s.keptObjects
}

// isFilling reports whether the vnode is receiving a replica slot in a handoff, and had no objects
// when that handoff began.
func (s *SlotStatus) isFilling() bool { return s.arrival != 0 && !s.hasArrived && !s.keptObjects }

// Fence returns the change that makes the old owner in a handoff stop serving. It reports false if
// m.Move is not in progress.
func (s *SlotStatus) Fence(r *Role, m replica.Fence) (SlotChange, bool) {
	if !r.HandsOver() || r.Move.Number != m.Move {
		return SlotChange{}, false
	}
	c := SlotChange{Next: *s}
	c.Next.fence = m.Move
	return c, true
}

// CompleteMove finishes a handoff at the new owner, which may own the replica slot from then on. It
// reports false if m belongs to another handoff, or if the vnode has restarted or lost data since
// the final anti-entropy session. A restart or data loss shows as a changed incarnation number.
func (s *SlotStatus) CompleteMove(incarnation uint64, m replica.CompleteMove) (SlotChange, bool) {
	if s.arrival != m.Move || incarnation != m.Incarnation {
		return SlotChange{}, false
	}
	c := SlotChange{Next: *s}
	c.arrive()
	return c, true
}

// TakeSlot returns the change with which the vnode takes over the slot (replica) that the ring
// assigns to it. The data may be missing, because the former owner is permanently lost or a
// disaster recovery has restored an older ring. TakeSlot reports false if m.Move did not make the
// member an owner.
func (s *SlotStatus) TakeSlot(r *Role, from ring.MemberID, m replica.TakeSlot) (SlotChange, bool) {
	if !r.IsOwner || from != r.Self || r.Arrival != m.Move {
		return SlotChange{}, false
	}
	if m.Move == 0 && s.Holds(r) {
		return SlotChange{Next: *s}, true // the vnode has been an owner since the cluster's first ring
	}
	c := s.beginArrival(m.Move)
	c.LacksData = !c.Next.hasArrived
	c.arrive()
	return c, true
}

// arrive records that the vnode has taken over its replica slot, and lifts the fence of any earlier
// outgoing handoff. It does nothing if the vnode has the slot already.
func (c *SlotChange) arrive() {
	if !c.Next.hasArrived {
		c.Next.hasArrived = true
		c.Next.fence = 0
	}
}

// Leftovers reports whether a vnode that is not an owner has state left from an earlier ownership
// or an unfinished handoff. The argument hasObjects says whether it stores any object.
func (s *SlotStatus) Leftovers(r *Role, hasObjects bool) replica.LeftoversAnswer {
	hasStatus := *s != SlotStatus{} && *s != SlotStatus{wasDropped: true} && *s != unknownStatus
	hasAny := s.mayHaveLeftovers(r) && (hasStatus || hasObjects)
	return replica.LeftoversAnswer{Any: hasAny, Owned: hasAny && s.mayHaveOwned(), Fence: s.fence}
}

// mayHaveLeftovers reports whether the vnode has no reason to store objects: it is not an owner, is
// not about to become one, and holds no copy of the n=all bucket types.
func (s *SlotStatus) mayHaveLeftovers(r *Role) bool { return r.ownsNothing() && !s.isCopy }

// DropLeftovers returns the change that drops a former owner's data. It reports false if the member
// is an owner, is about to become one, or has been one since the Leftovers request on which m is
// based.
func (s *SlotStatus) DropLeftovers(r *Role, m replica.DropLeftovers) (SlotChange, bool) {
	if !r.ownsNothing() || s.fence != m.Fence {
		return SlotChange{}, false
	}
	return SlotChange{Next: SlotStatus{wasDropped: true}, Resets: true}, true
}
