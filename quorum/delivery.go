package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// writeDelivery tracks the delivery of the written object to one member: the owner of a replica slot, or a
// fallback for that owner. The number of its Send is deliverySeqs plus its index in Put.deliveries.
type writeDelivery struct {
	slot     int
	fallback bool
	ack      ackState
	since    time.Time
	// isOut is true if the member is an owner that is out of service (see sloppy.go).
	isOut bool
}

// ackState is the acknowledgement state of one delivery of a write.
type ackState uint8

const (
	ackPending ackState = iota
	ackMemory           // merged, not yet durable
	ackDurable          // stored durably
	ackFailed
)

// ownSlot returns the replica slot toward which this member's acknowledgement counts, and whether
// the member owns that slot. A fallback stands in for the first owner that is down, or for slot 0
// if all owners seem to be up.
func (p *Put) ownSlot() (slot int, owner bool) {
	first := 0
	for i, c := range slices.Backward(p.view.Owners) {
		if c.ID == p.view.Self {
			return i, true
		}
		if !c.Up {
			first = i
		}
	}
	return first, false
}

func (p *Put) send(now time.Time, slot int, to ring.MemberID, fallback bool, m replica.Message, fx *Effects) {
	fx.Sends = append(fx.Sends, replica.Send{
		Seq:      deliverySeqs + uint32(len(p.deliveries)),
		To:       to,
		Fallback: fallback,
		Message:  m,
	})
	p.deliveries = append(p.deliveries, writeDelivery{slot: slot, fallback: fallback, since: now})
}

func (p *Put) sendOwner(now time.Time, slot int, fx *Effects) {
	p.send(now, slot, p.view.Owners[slot].ID, false, p.toOwners, fx)
	p.deliveries[len(p.deliveries)-1].isOut = !p.view.Owners[slot].Up
}

// sendFallback sends the object to the next fallback, as a hint for the owner of the given replica
// slot. It reports whether a fallback was left.
//
// An exactly-once write gets no hint. If its coordinator were lost, the hint could arrive after the
// owners have applied another attempt and forgotten the request's id.
func (p *Put) sendFallback(now time.Time, slot int, fx *Effects) bool {
	if p.write.Once {
		return false
	}
	for _, c := range p.view.Fallbacks {
		if c.Up && !slices.Contains(p.used, c.ID) {
			p.used = append(p.used, c.ID)
			if p.prepared.OmitsValues {
				p.sendWhole(now, slot, c.ID, true, fx)
				return true
			}
			hint := p.store()
			hint.Slot = slot
			hint.Seen = p.prepared.Seen
			p.send(now, slot, c.ID, true, hint, fx)
			return true
		}
	}
	return false
}

// fail records that delivery i failed, and sends the object to a fallback instead. If no fallback
// is left, it tries the replica slot's owner, unless the owner was tried before. isOut says that the
// failure shows the member to be out of service.
func (p *Put) fail(now time.Time, i int, err *replica.Error, isOut bool, fx *Effects) {
	if i >= len(p.deliveries) || p.deliveries[i].ack != ackPending {
		return
	}
	p.deliveries[i].ack = ackFailed
	p.deliveries[i].isOut = isOut
	if err != nil {
		p.lastErr = err
		p.wait.recordRefusal(err)
	}
	if p.stage == coordinating {
		// The vnode refused or failed, so no other member was sent the object. If the vnode saved
		// some parts of the write, err.MaybeApplied is set.
		if err == nil {
			err = unavailable(p.view.Quorums.W, 0, false, nil)
		}
		p.finish(fx, Result{Err: err})
		return
	}
	slot := p.deliveries[i].slot
	coversSlot := func(s writeDelivery) bool { return s.ack != ackFailed && (s.fallback || s.ack != ackPending) }
	if !p.has(slot, coversSlot) {
		if !p.sendFallback(now, slot, fx) && !p.has(slot, func(s writeDelivery) bool { return !s.fallback }) {
			p.sendOwner(now, slot, fx)
		}
	}
}

// has reports whether the replica slot has a delivery for which match returns true.
func (p *Put) has(slot int, match func(s writeDelivery) bool) bool {
	return slices.ContainsFunc(p.deliveries, func(s writeDelivery) bool { return s.slot == slot && match(s) })
}

// hintForLateOwners sends the object to fallbacks for owners that have not acknowledged for
// SloppyAfter. It returns when it has to be called again.
func (p *Put) hintForLateOwners(now time.Time, fx *Effects) time.Time {
	var again time.Time
	if p.view.SloppyAfter == 0 {
		return again
	}
	for i := range p.deliveries {
		s := p.deliveries[i]
		if s.fallback || s.ack != ackPending || p.has(s.slot, func(s writeDelivery) bool { return s.fallback }) {
			continue
		}
		if due := s.since.Add(p.view.SloppyAfter); now.Before(due) {
			again = earliest(again, due)
		} else if p.prepared.Object != nil {
			p.sendFallback(now, s.slot, fx)
		}
	}
	return again
}

// count returns three counts of replica slots: those for which any member has acknowledged the write,
// those whose owner has, and those with a durable acknowledgement. If the write is not sloppy, only
// owners count. No fallback counts in place of an owner that is in service.
func (p *Put) count() (acks, ownerAcks, durable int) {
	return p.countIf(func(s writeDelivery) ackState { return s.ack })
}

// countIf is like count, but calls the given function for the acknowledgement state of each
// delivery.
func (p *Put) countIf(of func(s writeDelivery) ackState) (acks, ownerAcks, durable int) {
	for slot := range p.view.Owners {
		var any, byOwner, synced bool
		for _, s := range p.deliveries {
			a := of(s)
			if s.slot != slot || (a != ackMemory && a != ackDurable) || (s.fallback && !p.view.Quorums.Sloppy) {
				continue
			}
			any = true
			byOwner = byOwner || !(s.fallback || s.isOut)
			synced = synced || a == ackDurable
		}
		acks += boolToInt(any)
		ownerAcks += boolToInt(byOwner)
		durable += boolToInt(synced)
	}
	if acks > ownerAcks && p.view.hasFallbacks() {
		acks = min(acks, ownerAcks+p.standInsMax())
	}
	return acks, ownerAcks, durable
}

func boolToInt(is bool) int {
	if is {
		return 1
	}
	return 0
}
