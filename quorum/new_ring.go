package quorum

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file lets a request survive the move of a replica slot to another owner. At the end of a
// move, the old owner is fenced and refuses all requests. The members then learn of the new ring
// one by one, and refuse messages sent under the old ring. A request that misses its quorum because
// of such refusals waits in a ringWait, and then continues in one of two ways:
//
//   - If it has had no effect, its [ringFollower] begins it again. That covers all reads.
//   - A write that may have had an effect must not be applied twice. Its coordinator brings the
//     same write to the new owners.

const (
	// ringPoll is how often a waiting op checks for a newer ring. The op polls even if an owner has
	// replied with that ring, because this member must store the ring first.
	ringPoll = 5 * time.Millisecond
	// ringRetry is how long an op waits for a newer ring before it retries with the current one. A
	// newer ring may never come: the owner that rejected the request may have been out of date itself,
	// or the ownership change may have been cancelled.
	ringRetry = 200 * time.Millisecond
	// ringWaitTimeout is how long an op keeps retrying with the same ring if, as far as this member
	// knows, no replica slot of its partition is changing owners.
	ringWaitTimeout = time.Second
)

// ringWait is an op's wait for a newer ring.
type ringWait struct {
	refusal *replica.Error // the current attempt's KindStaleRing or KindNotOwner error, or nil
	since   time.Time      // when the first wait under the op's ring began, or zero
	retryAt time.Time      // zero unless the op waits
}

// isAboutOwners reports whether err means that the sender and the receiver of a request disagree
// about who owns the partition.
func isAboutOwners(err *replica.Error) bool {
	return err != nil && (err.Kind == replica.KindStaleRing || err.Kind == replica.KindNotOwner)
}

func (w *ringWait) recordRefusal(err *replica.Error) {
	if isAboutOwners(err) && !w.isStale() {
		w.refusal = err
	}
}

func (w *ringWait) recordAnswer(m replica.Message) {
	switch m := m.(type) {
	case replica.Failure:
		w.recordRefusal(m.Err)
	case replica.MemberPage:
		for _, refusal := range m.Refused {
			w.recordRefusal(refusal.Err)
		}
	case replica.RangesAnswer:
		for _, answer := range m.Answers {
			w.recordAnswer(answer)
		}
	}
}

func (w *ringWait) isStale() bool { return w.refusal != nil && w.refusal.Kind == replica.KindStaleRing }

// mayHelp reports whether waiting for a newer ring may help an op that has failed with the view v.
// A member that can't reach a majority of the owners does not wait for an ownership transfer, so
// that its client can try another member.
func (w *ringWait) mayHelp(v *View) bool {
	return v.latest != nil && w.refusal != nil && (w.isStale() || v.reachesMajority())
}

// nextState decides how an op continues after it has failed with the view v. It returns either the
// cluster state for the next attempt, or the time at which to call it again. If it returns neither,
// the op must fail.
func (w *ringWait) nextState(now time.Time, v *View, typeName string) (later *state.State, again time.Time) {
	isOverdue := !v.Deadline.IsZero() && !now.Before(v.Deadline)
	if isOverdue || !w.mayHelp(v) {
		return nil, time.Time{}
	}
	w.since = cmp.Or(w.since, now)
	w.retryAt = cmp.Or(w.retryAt, now.Add(ringRetry))
	later = v.latest()
	switch {
	case !hasSameKeys(v.clusterState, later, typeName):
		return nil, time.Time{}
	case later.Ring.Epoch().Compare(v.Epoch) > 0:
		*w = ringWait{}
	case now.Sub(w.since) >= w.timeout(v, later):
		return nil, time.Time{}
	case now.Before(w.retryAt):
		return nil, earliest(v.Deadline, now.Add(ringPoll))
	default:
		*w = ringWait{since: w.since}
	}
	return later, time.Time{}
}

// timeout returns how long the op keeps retrying with the same ring. An ownership transfer needs
// several disk syncs, so during one the op waits for 7/8 of its remaining time. The rest is
// reserved for telling the client that nothing was written.
func (w *ringWait) timeout(v *View, latest *state.State) time.Duration {
	if v.Deadline.IsZero() || !latest.IsHandingOver(v.Partition) {
		return ringWaitTimeout
	}
	return v.Deadline.Sub(w.since) / 8 * 7
}

// hasSameKeys reports whether typeName refers to the same data in both cluster states. It does not
// if the bucket type was deleted, or the cluster went through disaster recovery, in between.
func hasSameKeys(before, later *state.State, typeName string) bool {
	_, exists := later.BucketType(typeName)
	return exists && later.Ring.Epoch().Generation == before.Ring.Epoch().Generation &&
		later.DeletedTypes[typeName].Number == before.DeletedTypes[typeName].Number
}

// renewed rebuilds v from the given newer cluster state. It keeps the deadline and the delays and
// size limits of reads, which callers may have changed.
func (v *View) renewed(later *state.State, typeName string) (View, error) {
	t, _ := later.BucketType(typeName)
	return v.rebuilt(later, t, v.Partition, Fallbacks(later, v.Partition, t.N))
}

// rebuilt is like renewed, for the given partition and fallbacks.
func (v *View) rebuilt(
	later *state.State, t replica.BucketType, p ring.PartitionID, fallbacks []ring.MemberID,
) (View, error) {
	renewed, err := NewView(ViewConfig{
		Self:        v.Self,
		Agreed:      later,
		Type:        t,
		Partition:   p,
		Fallbacks:   fallbacks,
		Peers:       v.peers,
		Now:         v.began,
		ClockBehind: v.ClockBehind,
		TimeUnknown: v.TimeUnknown,
		Latest:      v.latest,
	}, v.options)
	renewed.Deadline = v.Deadline
	renewed.ReadAfter = v.ReadAfter
	renewed.HedgeAfter = v.HedgeAfter
	renewed.AnswerBytesMax = v.AnswerBytesMax
	renewed.ReadBytesMax = v.ReadBytesMax
	return renewed, err
}

// next is like nextState, but returns a copy of v with the new owners instead of a cluster state.
// The quorums stay the same.
func (w *ringWait) next(now time.Time, v *View, typeName string) (later *View, again time.Time) {
	clusterState, again := w.nextState(now, v, typeName)
	if clusterState == nil {
		return nil, again
	}
	return v.movedTo(clusterState, typeName), again
}

// movedTo returns a copy of v with the owners and the ring epoch of a later cluster state, and with
// Fallbacks and Copies cleared. It returns nil if the number of owners has changed.
func (v *View) movedTo(later *state.State, typeName string) *View {
	t, _ := later.BucketType(typeName)
	moved := *v
	moved.Epoch = later.Ring.Epoch()
	moved.clusterState = later
	moved.Owners = nil
	moved.Fallbacks = nil
	moved.Copies = nil
	for _, id := range later.Ring.FirstOwners(v.Partition, t.N) {
		owner := Candidate{ID: id, Up: true} // assume that a new owner is up: it has just received its slot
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

// slotOf returns the replica slot that member id owns, or -1 if it is not an owner.
func (v *View) slotOf(id ring.MemberID) int {
	return slices.IndexFunc(v.Owners, func(c Candidate) bool { return c.ID == id })
}

// fail ends a strict write with err, unless the ring has changed and the write can continue with
// the new owners. In that case it retries as if a higher ballot had preempted it.
func (w *strictWrite) fail(now time.Time, err *replica.Error, fx *Effects) {
	switch later, again := w.wait.next(now, &w.view, w.propose.Write.Key.Type); {
	case later != nil && later.slotOf(later.Self) >= 0 && !(w.isFenced && w.mayHandOn()):
		w.view = *later
		w.failure = nil
		w.retryAt = time.Time{}
		w.triedAt = now // the wait does not count as a slow attempt
		w.giveUpRound(now, fx)
	case later != nil && w.mayHandOn():
		w.view = *later
		w.handOn(now, err, fx)
	case !again.IsZero():
		w.failure = err
		w.retryAt = again
		w.giveUpAt = time.Time{}
	default:
		w.finish(fx, Result{Err: err})
	}
}

// failOrResend ends a put that too few members have stored, unless it can send its object to new
// owners. It returns when it has to be called again.
//
// Acknowledgements are counted per replica slot, and a ring change may have given a slot to another
// member. So earlier acknowledgements are discarded, and the object is sent to every owner in the
// new ring.
func (p *Put) failOrResend(now time.Time, err *replica.Error, fx *Effects) time.Time {
	later, again := p.wait.next(now, &p.view, p.write.Key.Type)
	switch {
	case later != nil:
		p.followHolder(later)
		p.view = *later
		p.whole.waiting = nil
		for i := range p.deliveries {
			p.deliveries[i].ack = ackFailed
		}
		for slot := range p.view.Owners {
			p.sendOwner(now, slot, fx)
		}
	case again.IsZero():
		p.finish(fx, Result{Err: err})
	}
	return again
}
