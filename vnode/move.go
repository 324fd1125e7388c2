package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The handlers in this file carry out what SlotStatus decides about a change of owners.

// beginMove starts or resumes the handoff of a slot (one replica of the partition). It runs at the
// new owner.
func (p *partition) beginMove(from ring.MemberID, m replica.BeginMove) error {
	role := p.ownership.role()
	change, ok := p.ownership.slot.BeginMove(&role, from, m)
	if !ok {
		return p.ownership.errNoSuchMove(m.Move)
	}
	return p.beginArrival(change, m.Move)
}

// takeSlot makes the vnode start serving the slot (replica position) that the ring assigns to this
// member.
func (p *partition) takeSlot(from ring.MemberID, m replica.TakeSlot) error {
	role := p.ownership.role()
	change, ok := p.ownership.slot.TakeSlot(&role, from, m)
	if !ok {
		return p.ownership.errNoSuchMove(m.Move)
	}
	return p.beginArrival(change, m.Move)
}

func (o *ownership) errNoSuchMove(move uint64) error {
	return replica.Errorf(replica.KindAborted, "move %d of partition %d to member %v is not in progress",
		move, o.id, o.view.Self)
}

// beginArrival prepares the vnode to receive a replica's data in the given move (handoff), and
// answers with the last key received so far.
func (p *partition) beginArrival(change SlotChange, move uint64) error {
	if change.KeepsObjects {
		if err := p.giveUpSuspects(); err != nil {
			return err
		}
		switch hasObjects, err := p.batch.HasObjects(); {
		case err != nil:
			return err
		case !hasObjects:
			change.NothingToKeep()
		case p.ownership.mayLackIndexes():
			if err := p.objects.reindex(); err != nil {
				return err
			}
		}
	}
	if change.Resets && !change.KeepsObjects {
		if err := p.awaitDrop(); err != nil {
			return err
		}
	}
	p.changeSlot(change)
	var answer replica.BeginMoveAnswer
	if move != 0 {
		answer.Started = p.ownership.slot.hasKeys
		answer.After = p.ownership.slot.lastKey
	}
	p.answerAfterAll(answer)
	return nil
}

// changeSlot carries out a change of the replica slot's status.
func (p *partition) changeSlot(c SlotChange) {
	switch {
	case c.KeepsObjects:
		p.resetOwner()
	case c.Resets:
		p.dropObjects()
	}
	p.ownership.changeSlot(c)
}

// completeMove finishes a handoff at the new owner.
func (p *partition) completeMove(m replica.CompleteMove) error {
	change, ok := p.ownership.slot.CompleteMove(p.ownership.incarnation, m)
	if !ok {
		return replica.Errorf(replica.KindAborted,
			"can't finish the handoff: partition %d lost data or restarted since the anti-entropy session of move %d",
			p.id, m.Move)
	}
	p.changeSlot(change)
	p.answerAfterAll(replica.CompleteMoveAnswer{})
	return nil
}

// fence stops the old owner of a moving replica slot from serving requests.
func (p *partition) fence(m replica.Fence) error {
	role := p.ownership.role()
	change, ok := p.ownership.slot.Fence(&role, m)
	if !ok {
		return replica.Errorf(replica.KindAborted, "move %d of partition %d from member %v is not in progress",
			m.Move, p.id, role.Self)
	}
	p.changeSlot(change)
	p.answerAfterAll(replica.FenceAnswer{})
	return nil
}

func (p *partition) fenceStatus() error {
	role := p.ownership.role()
	p.answerNow(replica.FenceStatusAnswer{IsFenced: p.ownership.slot.IsFenced(&role)})
	return nil
}

// oldRingRefused records that the owner m.By has learned that this replica is being rebuilt, and
// now refuses messages sent with an older ring.
func (p *partition) oldRingRefused(m replica.OldRingRefused) error {
	p.ownership.recordInformed(m.By)
	p.answerNow(replica.OldRingRefusedAnswer{})
	return nil
}

// leftovers answers whether a vnode that is not an owner still has data from when it was one, or
// from an unfinished handoff.
func (p *partition) leftovers() error {
	if role := p.ownership.role(); !role.ownsNothing() {
		// A handoff to this vnode may have been cancelled without the vnode knowing yet. Return an error,
		// so that the sender asks again later. After the answer "no leftovers" it would stop asking.
		return replica.Errorf(replica.KindAborted,
			"can't check for leftover data: member %v owns a slot of partition %d, or is about to get one",
			role.Self, p.id)
	}
	if err := p.giveUpSuspects(); err != nil {
		return err
	}
	answer, err := p.ownership.findLeftovers()
	if err != nil {
		return err
	}
	// After a handoff, the leftovers reach the owners by anti-entropy, which would overlook an object
	// without a tree entry. Sparse trees find such objects by themselves.
	needsEntries := answer.Fence != 0 && !p.trees.IsSparse()
	if needsEntries && p.ownership.mayLackIndexes() {
		if err := p.objects.reindex(); err != nil {
			return err
		}
		p.answerAfterAll(answer)
		return nil
	}
	p.answerNow(answer)
	return nil
}

// findLeftovers reports whether a vnode that is not an owner still stores objects or a SlotStatus,
// either from when it was an owner or from an unfinished handoff.
func (o *ownership) findLeftovers() (replica.LeftoversAnswer, error) {
	role := o.role()
	hasObjects := false
	if o.slot.mayHaveLeftovers(&role) {
		var err error
		if hasObjects, err = o.batch.HasObjects(); err != nil {
			return replica.LeftoversAnswer{}, err
		}
	}
	return o.slot.Leftovers(&role, hasObjects), nil
}

// dropLeftovers removes the data of a replica slot that this member no longer owns.
func (p *partition) dropLeftovers(m replica.DropLeftovers) error {
	role := p.ownership.role()
	change, ok := p.ownership.slot.DropLeftovers(&role, m)
	if !ok {
		if role.ownsNothing() {
			return replica.Errorf(replica.KindAborted,
				"can't drop leftover data: member %v owned partition %d again after the data was checked (until move %d)",
				role.Self, p.id, p.ownership.slot.fence)
		}
		return replica.Errorf(replica.KindAborted,
			"can't drop leftover data: member %v owns a slot of partition %d, or is about to get one", role.Self, p.id)
	}
	if err := p.awaitDrop(); err != nil {
		return err
	}
	p.changeSlot(change)
	p.notice(NoticeDropped, "")
	p.answerAfterAll(replica.DropLeftoversAnswer{})
	return nil
}
