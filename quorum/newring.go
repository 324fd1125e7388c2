package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file lets a request go on when the owners of its key change under it, as at the end of each move. Owners refuse
// the messages of the old ring. Without this file, the request would fail although all members are well.

// An op that was refused for its old ring looks for the new one every ringPoll, for at most ringPatience. The refusal
// brings the new ring with it, but this member first has to store that.
const (
	ringPoll     = 5 * time.Millisecond
	ringPatience = time.Second
)

// ringWait is an op's wait for a newer ring.
type ringWait struct {
	isStale bool      // a member has refused the op for its old ring
	until   time.Time // zero before the wait begins
}

func (w *ringWait) note(refusal *replica.Error) {
	w.isStale = w.isStale || refusal != nil && refusal.Kind == replica.KindStaleRing
}

// nextState is for an op that can't succeed with the view v. It returns a state with new owners, or the time to ask again. If
// it returns neither, the op has to fail. That is also so if the keys are no longer the same, because their type was deleted or the
// cluster was recovered.
func (w *ringWait) nextState(now time.Time, v *View, typeName string) (later *state.State, again time.Time) {
	if !w.isStale || v.latest == nil {
		return nil, time.Time{}
	}
	if later = v.latest(); later.Ring.OwnersChanged(v.Partition).Compare(v.Epoch) > 0 {
		*w = ringWait{}
		if _, exists := later.BucketType(typeName); !exists || later.Ring.Epoch().Generation != v.Epoch.Generation ||
			later.DeletedTypes[typeName].Number != v.agreed.DeletedTypes[typeName].Number {
			return nil, time.Time{}
		}
		return later, time.Time{}
	}
	if w.until.IsZero() {
		w.until = now.Add(ringPatience)
	}
	if now.Before(w.until) {
		again = now.Add(ringPoll)
	}
	return nil, again
}

// next is nextState for an op that goes on with its quorums. It returns v with the new owners.
func (w *ringWait) next(now time.Time, v *View, typeName string) (later *View, again time.Time) {
	agreed, again := w.nextState(now, v, typeName)
	if agreed == nil {
		return nil, again
	}
	return v.movedTo(agreed, typeName), again
}

// movedTo returns v with the owners and the epoch of a later state, and without fallbacks and copies. It returns nil if the
// number of the owners has changed.
func (v *View) movedTo(later *state.State, typeName string) *View {
	t, _ := later.BucketType(typeName)
	moved := *v
	moved.Epoch, moved.agreed, moved.Owners, moved.Fallbacks, moved.Copies = later.Ring.Epoch(), later, nil, nil, nil
	for _, id := range later.Ring.FirstOwners(v.Partition, t.N) {
		owner := Candidate{ID: id, Up: true} // a new owner has just received its slot
		if slot := v.slotOf(id); slot >= 0 {
			owner = v.Owners[slot]
		}
		moved.Owners = append(moved.Owners, owner)
	}
	if len(moved.Owners) != len(v.Owners) {
		return nil
	}
	return &moved
}

// slotOf returns the slot of an owner, or -1.
func (v *View) slotOf(id ring.MemberID) int {
	return slices.IndexFunc(v.Owners, func(c Candidate) bool { return c.ID == id })
}

// fail ends a strict write with err, unless the write can go on with new owners. It then does so as if it had been outbid.
func (w *strictWrite) fail(now time.Time, err *replica.Error, fx *Effects) {
	switch later, again := w.wait.next(now, &w.view, w.propose.Write.Key.Type); {
	case later != nil && later.slotOf(later.Self) >= 0 && !(w.isFenced && w.mayHandOn()):
		w.view, w.failure, w.retryAt = *later, nil, time.Time{}
		w.giveUpRound(now, fx)
	case later != nil && w.mayHandOn():
		w.view = *later
		w.handOn(now, err, fx)
	case !again.IsZero():
		w.failure, w.retryAt, w.giveUpAt = err, again, time.Time{}
	default:
		w.finish(fx, Result{Err: err})
	}
}

// failOrResend ends a put that too few members have stored, unless it can send its object to new owners. It returns when it
// has to be called again.
//
// Acknowledgements count by their slots, and a slot may have another owner now. So only those under the new ring count, and
// every new owner is sent the object. If this member has lost its slot, it can't supply values that the object omits (whole.go).
func (p *Put) failOrResend(now time.Time, err *replica.Error, fx *Effects) time.Time {
	later, again := p.wait.next(now, &p.view, p.write.Key.Type)
	switch {
	case later != nil:
		p.view, p.whole.waiting = *later, nil
		for i := range p.shares {
			p.shares[i].ack = ackFailed
		}
		for slot := range p.view.Owners {
			p.sendOwner(now, slot, fx)
		}
	case again.IsZero():
		p.finish(fx, Result{Err: err})
	}
	return again
}

// failOrAskAgain ends a read that too few members have answered, unless it can begin again with new owners. It returns when
// it has to be called again.
func (g *Get) failOrAskAgain(now time.Time, fx *Effects) time.Time {
	var later *View
	var again time.Time
	if g.followsRing {
		later, again = g.wait.next(now, &g.view, g.key.Type)
	}
	switch {
	case later != nil:
		g.init(*later, g.key)
		g.askEnough(now, fx)
	case again.IsZero():
		g.finish(fx, Result{Err: unavailable(g.fan.need, g.fan.got(), false, g.fan.lastErr)})
	}
	return again
}

// failOrAskAgain ends a strict read that too few owners have answered, unless it can begin again with new owners. A read for
// a Source can't, because that member may be no owner any more.
func (r *strictRead) failOrAskAgain(now time.Time) Effects {
	if r.view.Source.IsZero() {
		switch later, again := r.wait.next(now, &r.view, r.key.Type); {
		case later != nil:
			*r = strictRead{view: *later, key: r.key, fan: newFanout(*later, later.Quorums.R), seq: r.seq, whole: -1}
			return r.askMore(now, false)
		case !again.IsZero():
			return Effects{Tick: earliest(r.view.Deadline, again)}
		}
	}
	return ended(Result{Err: unavailable(r.view.Quorums.R, len(r.reports), false, r.fan.lastErr)})
}
