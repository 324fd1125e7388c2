package quorum

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// strictWrite is a write to a strict key at the owner that coordinates it. It works in rounds. Each
// round begins with the coordinator's own vnode, which answers in one of three ways:
//
//   - With replica.Proposed, if the vnode leads the key. The write ends when a majority has accepted the state.
//   - With an offer, if the key is new. The state goes to one other owner. If that owner accepts
//     it, the next round has the vnode vote for it too. Otherwise the next round campaigns.
//   - With replica.Campaign otherwise. When a majority has promised, the next round proposes.
//
// If a round fails because an owner has promised a higher ballot, the next round campaigns (runs
// Paxos phase 1) with a still higher one. The competing proposer may have built on a state that
// already includes this write. The vnode then finds the write in the state, and does not apply it
// again. The same holds for a round that fails because the owners have changed: see new_ring.go.
type strictWrite struct {
	view    View
	propose replica.Propose

	round    uint32
	campaign replica.Campaign // set if this round is a campaign (Paxos phase 1)
	proposed replica.Proposed // set if the vnode has proposed a state in this round
	answers  [ring.ReplicasMax]requestState
	latest   causal.Object // the latest state among the promises of this round
	closedBy int           // how many promises also ruled out earlier terms for other keys (Promise.HasClosed)
	lastErr  *replica.Error
	giveUpAt time.Time // this round's deadline; set if it skips Paxos phase 1, or once an owner has rejected its ballot

	// offer is the first state of a new key, which skips Paxos phase 1 and is sent to a single other
	// owner. The field is set in the round that sends the state and, if that owner accepts, in the next
	// round. offeredTo is that owner's replica slot.
	offer     replica.Proposed
	offeredTo int

	outbid  int       // how many rounds were given up
	triedAt time.Time // when the write began, or began again after it was outbid
	retryAt time.Time // when the next round begins; zero while one is in progress
	wait    ringWait
	// failure is the error of the last round. It is set while the write waits for a newer ring or has
	// been handed to another owner.
	failure   *replica.Error
	successor *Forward // nil unless another owner has the write: see hand_on.go
	maybe     bool     // true if a state that includes the write was proposed
	done      bool
	// isFenced is true if the local vnode has refused to act as an owner, usually because its
	// replica slot is moving. hasLostTrack is true if the vnode may have proposed the write without
	// reporting its version.
	isFenced, hasLostTrack bool
}

// After a write is outbid for the second time, it pauses for a random time of at most backoffMin.
// That bound doubles each further time, up to backoffMax. Without a pause, two owners could outbid
// each other forever.
const (
	backoffMin = 4 * time.Millisecond
	backoffMax = 256 * time.Millisecond
)

// slowPauseMax bounds a further pause, which lasts as long as the preempted attempt took. The
// competing proposer needs about that long to finish, which is far more than backoffMin with slow
// disks or large values.
const slowPauseMax = time.Second

// outbidWait is how long a Paxos round waits for the remaining owners after one owner has rejected
// its ballot. The others often still form a majority, for example if only that owner has stopped
// accepting ballots of this leader's term. The wait is bounded because they may never answer.
const outbidWait = 50 * time.Millisecond

// offerTimeout is how long the first write of a key waits for the single owner to which it has
// offered the state. After that, it falls back to a full Paxos round with all owners.
const offerTimeout = 50 * time.Millisecond

// newStrictWrite returns the op in which this member coordinates w, a write to a strict key.
func newStrictWrite(v View, w replica.Write) Op {
	return &strictWrite{view: v, propose: replica.Propose{Write: w, Since: w.Since}}
}

// forwardStrict returns the op that sends a write of a strict key to the first owner that is up, or
// to the next one if that fails. The order is fixed because writes are fastest while the key's
// leader stays the same.
func forwardStrict(v View, w replica.Write) *Forward {
	f := &Forward{
		view:   v,
		write:  w,
		fan:    fanout{need: 1, readAfter: v.ReadAfter},
		probes: !isRepeatable(&v, &w),
	}
	f.fan.order = make([]fanoutTarget, 0, len(v.Owners))
	for _, isUp := range [...]bool{true, false} {
		for _, c := range v.Owners {
			if c.Up == isUp {
				f.fan.order = append(f.fan.order, fanoutTarget{id: c.ID})
			}
		}
	}
	return f
}

// Step implements Op.
func (w *strictWrite) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	if w.successor != nil {
		w.stepSuccessor(now, e, &fx)
	} else {
		w.stepRound(now, e, &fx)
	}
	if w.successor == nil {
		fx.Tick = earliest(w.view.Deadline, earliest(w.retryAt, w.giveUpAt))
	}
	fx.Finished = w.done
	return fx
}

func (w *strictWrite) stepRound(now time.Time, e replica.Event, fx *Effects) {
	switch e := e.(type) {
	case replica.Begin:
		w.triedAt = now
		w.begin(fx)
	case replica.Answer:
		if slot, ok := w.slotOf(e.Seq); ok {
			w.take(now, slot, e.Message, fx)
		}
	case replica.Lost:
		if slot, ok := w.slotOf(e.Seq); ok {
			w.answers[slot] = failed
			if w.isOffering() && slot == w.offeredTo && !e.Sent {
				w.propose.Since = 0 // no owner has the state
				w.maybe = false
			}
		}
	case replica.Tick:
		switch {
		case !w.view.Deadline.IsZero() && !now.Before(w.view.Deadline):
			isProposing := w.retryAt.IsZero() && w.campaign.Ballot == 0 && w.proposed.Ballot == 0
			w.finish(fx, Result{Err: unknown(w.view.Quorums.W, w.count(answered), w.maybe || isProposing)})
		case w.retryAt.IsZero() || now.Before(w.retryAt):
		case w.failure != nil:
			w.fail(now, w.failure, fx)
		default:
			w.nextRound(fx)
		}
	}
	if !w.done && w.retryAt.IsZero() && w.successor == nil {
		w.decide(now, fx)
	}
}

// begin refuses the write if too few owners are up, before anything is stored.
func (w *strictWrite) begin(fx *Effects) {
	up := 0
	for _, c := range w.view.Owners {
		if c.Up {
			up++
		}
	}
	if needed := w.view.Quorums.W; up < needed {
		w.finish(fx, Result{Err: unavailable(needed, up, false, nil)})
		return
	}
	w.nextRound(fx)
}

// nextRound asks this member's vnode to propose. Answers to earlier rounds no longer count.
func (w *strictWrite) nextRound(fx *Effects) {
	w.round++
	w.campaign = replica.Campaign{}
	w.proposed = replica.Proposed{}
	w.latest = causal.Object{}
	w.retryAt = time.Time{}
	w.giveUpAt = time.Time{}
	w.closedBy = 0
	w.wait = ringWait{since: w.wait.since}
	clear(w.answers[:])
	w.send(w.ownSlot(), w.propose, fx)
}

func (w *strictWrite) ownSlot() int {
	return w.view.slotOf(w.view.Self)
}

func (w *strictWrite) send(slot int, m replica.Message, fx *Effects) {
	w.answers[slot] = outstanding
	fx.Epoch = w.view.Epoch
	fx.Sends = append(fx.Sends, replica.Send{
		Seq:     w.round*ring.ReplicasMax + uint32(slot),
		To:      w.view.Owners[slot].ID,
		Message: m,
	})
}

// sendOthers sends m to all other owners that have not answered in this round. That includes owners
// that are down, because they may be reachable again.
func (w *strictWrite) sendOthers(m replica.Message, fx *Effects) {
	for slot, c := range w.view.Owners {
		if c.ID != w.view.Self && w.answers[slot] != answered {
			w.send(slot, m, fx)
		}
	}
}

func (w *strictWrite) isOffering() bool { return w.proposed.Offer.Ballot != 0 }

// sendOffer offers the first state of a new key to the first other owner that is up. Only one owner
// may receive it: two could form a majority for a state that the local vnode does not store.
func (w *strictWrite) sendOffer(now time.Time, fx *Effects) {
	w.offer = w.proposed
	w.giveUpAt = now.Add(offerTimeout)
	w.offeredTo = slices.IndexFunc(w.view.Owners, func(c Candidate) bool { return c.ID != w.view.Self && c.Up })
	w.send(w.offeredTo, replica.Accept{Key: w.propose.Write.Key, Object: w.offer.Object, IsOffer: true}, fx)
}

// decideOffer ends the round in which a new key's first state was sent to one other owner without
// Paxos phase 1. The next round begins once that owner has answered or timed out. The local vnode's
// promise need not be durable yet, because the vnode never reuses that ballot's term after a
// restart.
func (w *strictWrite) decideOffer(now time.Time, fx *Effects) {
	answer := w.answers[w.offeredTo]
	if answer == outstanding && now.Before(w.giveUpAt) {
		return
	}
	if o, err := causal.DecodeObject(w.offer.Object); answer == answered && err == nil {
		w.propose.Won = w.offer.Offer
		w.propose.Latest = o
	} else {
		w.offer = replica.Proposed{}
	}
	w.nextRound(fx)
}

// slotOf returns the replica slot to which the request numbered seq was sent, and whether the current round
// is still waiting for its answer.
func (w *strictWrite) slotOf(seq uint32) (int, bool) {
	slot := int(seq % ring.ReplicasMax)
	return slot, !w.done && w.retryAt.IsZero() && seq/ring.ReplicasMax == w.round && w.answers[slot] == outstanding
}

func (w *strictWrite) take(now time.Time, slot int, m replica.Message, fx *Effects) {
	key := w.propose.Write.Key
	switch m := m.(type) {
	case replica.Campaign:
		w.campaign = m
		if w.propose.Won.Ballot != 0 {
			// The write won Paxos phase 1, but the vnode has promised a higher ballot since. Pause,
			// so that the other owner can finish.
			w.outbid = max(w.outbid, 1)
			w.giveUpRound(now, fx)
			return
		}
		w.sendOthers(replica.Prepare{Key: key, Ballot: m.Ballot, Verified: w.propose.Verified}, fx)
	case replica.Disputed:
		w.campaignVerified(now, fx)
	case replica.Proposed:
		w.proposed = m
		w.maybe = w.maybe || m.Version != 0
		// Keep w.propose.Since at the lowest version of any attempt. That need not be the first attempt: an
		// owner that took over the write may propose in an earlier term than the original coordinator.
		isLowest := m.Version != 0 && m.Version < w.propose.Since
		if w.propose.Since == 0 || isLowest {
			w.propose.Since = m.Version
		}
		if w.isOffering() {
			w.sendOffer(now, fx)
			return
		}
		if m.Ballot == w.offer.Ballot {
			w.answers[w.offeredTo] = answered // that owner has voted for this very state
		}
		w.sendOthers(replica.Accept{Key: key, Object: m.Object}, fx)
	case replica.Committed, replica.Accepted:
		w.answers[slot] = answered
	case replica.Promise:
		o, err := causal.DecodeObject(m.Object)
		if err != nil {
			w.answers[slot] = failed
			w.lastErr = replica.Errorf(replica.KindCorrupt, "decoding an owner's answer: %v", err)
			return
		}
		isDisputed := register.Refutes(o, w.latest) || register.Refutes(w.latest, o)
		if isDisputed && !w.propose.Verified {
			w.campaignVerified(now, fx)
			return
		}
		w.answers[slot] = answered
		w.latest = causal.Merge(w.latest, o)
		if m.HasClosed {
			w.closedBy++
		}
	case replica.Outbid:
		w.answers[slot] = failed
		w.propose.Above = max(w.propose.Above, m.Promised)
		w.propose.Closed = max(w.propose.Closed, m.Closed)
		w.giveUpAt = earliest(w.giveUpAt, now.Add(outbidWait))
	case replica.Failure:
		w.answers[slot] = failed
		w.lastErr = m.Err
		if m.Err.MaybeApplied && slot == w.ownSlot() {
			w.maybe = true
		}
		if slot == w.ownSlot() {
			w.isFenced = m.Err.Kind == replica.KindNotOwner
			w.hasLostTrack = w.hasLostTrack || m.Err.MaybeApplied
		}
		if slot != w.ownSlot() || !w.isFenced { // if the local vnode refuses to act as an owner, hand the write on instead of waiting for a new ring
			w.wait.recordRefusal(m.Err)
		}
	default:
		w.answers[slot] = failed
		w.lastErr = replica.Errorf(replica.KindInternal,
			"replicating a strict write: an owner answered with unexpected message type %T", m)
	}
}

// campaignVerified repeats a campaign in which one owner had a value that another seems to have
// deleted and forgotten. This time, an owner without a value first makes sure that its disk has
// lost no record.
func (w *strictWrite) campaignVerified(now time.Time, fx *Effects) {
	w.propose.Verified = true
	w.giveUpRound(now, fx)
}

// giveUpRound abandons a round that lost to a higher ballot. After the first such loss, the next
// round begins immediately. After later ones, it begins after a pause.
func (w *strictWrite) giveUpRound(now time.Time, fx *Effects) {
	w.propose.Won = replica.Campaign{}
	w.propose.Latest = causal.Object{}
	w.giveUpAt = time.Time{}
	w.propose.MajorityHasClosed = false
	w.offer = replica.Proposed{}
	w.outbid++
	if w.outbid == 1 {
		w.triedAt = now
		w.nextRound(fx)
		return
	}
	most := backoffMin
	for i := 2; i < w.outbid && most < backoffMax; i++ {
		most *= 2
	}
	random := xxhash.Sum64(now.AppendFormat(w.view.Self[:len(w.view.Self):len(w.view.Self)], time.StampNano))
	pause := 1 + time.Duration(random%uint64(most))
	pause += min(now.Sub(w.triedAt), slowPauseMax)
	w.retryAt = now.Add(pause)
	w.triedAt = w.retryAt
}

func (w *strictWrite) count(s requestState) int {
	n := 0
	for _, a := range w.answers[:len(w.view.Owners)] {
		if a == s {
			n++
		}
	}
	return n
}

// decide ends the round once a majority has answered, or once too few owners are left that could.
func (w *strictWrite) decide(now time.Time, fx *Effects) {
	majority := w.view.Quorums.W
	got := w.count(answered)
	own := w.answers[w.ownSlot()]
	isHopeless := len(w.view.Owners)-w.count(failed) < majority
	switch {
	case w.isOffering():
		w.decideOffer(now, fx)
	case w.proposed.Ballot != 0 && got >= majority:
		w.finish(fx, w.result())
	case w.proposed.Ballot == 0 && own == failed && w.isFenced && w.mayHandOn():
		w.handOn(now, w.ownFailure(), fx)
	case w.proposed.Ballot == 0 && own == failed:
		w.fail(now, w.ownFailure(), fx)
	case w.campaign.Ballot != 0 && got >= majority && own == answered:
		// This vnode's own promise must be durable. Otherwise the vnode could campaign for the same
		// ballot after a crash.
		w.propose.Won = w.campaign
		w.propose.Latest = w.latest
		w.propose.Above = 0
		w.propose.MajorityHasClosed = 1+w.closedBy >= majority
		w.nextRound(fx)
	case !w.giveUpAt.IsZero() && (isHopeless || !now.Before(w.giveUpAt)):
		w.giveUpRound(now, fx)
	case isHopeless:
		w.fail(now, unavailable(majority, got, w.maybe, w.lastErr), fx)
	}
}

// ownFailure returns the error for a write that this member's vnode did not take.
func (w *strictWrite) ownFailure() *replica.Error {
	if w.lastErr == nil || w.maybe {
		return unavailable(w.view.Quorums.W, 0, w.maybe, w.lastErr)
	}
	return w.lastErr
}

// refusal returns the error for a write that was rejected because of the key's state.
func (w *strictWrite) refusal() *replica.Error {
	e, write := *w.proposed.Refusal, &w.propose.Write
	wasProposed := w.maybe || w.propose.Since != 0
	// If the key can't tell whether an earlier attempt was applied, HadNoEffect tells the forwarding
	// member that this attempt was not. That member then waits for the answers to its other attempts.
	// For an exactly-once write, waiting is pointless: the key forgets its outcome only after the
	// request has ended.
	e.HadNoEffect = e.MaybeApplied && write.Repeated && !write.Once && !wasProposed
	return &e
}

func (w *strictWrite) result() Result {
	if w.proposed.Refusal != nil {
		return Result{Err: w.refusal()}
	}
	if w.proposed.Step != nil {
		return Result{Step: w.proposed.Step}
	}
	var r Result
	write, class := &w.propose.Write, w.view.class()
	if !write.Delete {
		r.Context = register.Context(w.proposed.Version, class)
		r.Siblings = 1
	}
	if write.Return == replica.ReturnNothing {
		return r
	}
	o, err := causal.DecodeObject(w.proposed.Object)
	if err != nil {
		return Result{Err: replica.Errorf(replica.KindInternal, "decoding the coordinating vnode's object: %v", err)}
	}
	return Result{Object: o, Context: r.Context}
}

func (w *strictWrite) finish(fx *Effects, r Result) {
	if !w.done {
		w.done = true
		fx.Result = &r
		w.retryAt = time.Time{} // otherwise an enclosing Forward would keep scheduling ticks for these times
		w.giveUpAt = time.Time{}
	}
}
