package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/joint"
	"github.com/ringd/ringd/ring"
)

// jointWrite takes the steps of a joint write at its coordinator (see package joint). It goes on after
// its result and after its deadline, until the coordinator's vnodes have released the keys.
type jointWrite struct {
	view JointView
	plan JointPlan
	// begin is the request that holds the keys. It has none if the op only recovers.
	begin   replica.BeginJoint
	pending replica.PendingJoint
	results []*replica.TransactAnswer

	stage jointStage
	// unchanged has the states that are being confirmed, and unconfirmed counts those without an answer.
	unchanged   []replica.JointState
	unconfirmed int
	// offered says what has become of the last offer at each member to which it was sent.
	offered [2]requestState
	// hasMetFullDisk is true once an acceptor has had no room for an offer.
	hasMetFullDisk bool
	// offerTo is the member that gets the last offer of a recovery.
	offerTo ring.MemberID
	// recovery is nil until the first offer has failed. round numbers its sets of answers, and asked has the
	// requests of the present one, for each key and side.
	recovery *joint.Recovery
	round    uint32
	asked    [][causal.JointOwners]revocation
	// verdict is the outcome, once the stage is ending.
	verdict joint.Verdict

	// checkAt is when the op stops waiting for the answers that it lacks.
	checkAt     time.Time
	hasAnswered bool // the op has returned its result
}

type jointStage uint8

const (
	beginning  jointStage = iota // the vnodes hold the keys, and sync the pending record
	confirming                   // another owner is asked for the ballots of keys that were only read
	offering                     // the last offer is on its way
	revoking                     // a recovery asks the owners
	amending                     // the vnodes sync a further offer
	ending                       // the vnodes sync the outcome
)

// revocation is the latest request of a recovery to one side of one key.
type revocation struct {
	to    ring.MemberID
	state requestState
}

const (
	// jointTick is how long a joint write waits for answers before it looks for another way. Late answers
	// still count.
	jointTick = 250 * time.Millisecond
	// jointMessageWithin is the timeout of the messages to other owners.
	jointMessageWithin = 10 * time.Second
)

// A sequence number has the number of the offer or the round in its high bits, and then the index of the
// request: the local one, the offers, and the revocations. The reads that confirm have the number 0.
const (
	jointIndexBits   = 12
	localIndex       = 0
	firstOfferIndex  = 1
	firstRevokeIndex = 3
)

// NewJointWrite returns the op that commits transactions on the keys of a plan, at its coordinator.
func NewJointWrite(v JointView, plan JointPlan, transactions []replica.JointTransaction) Op {
	begin := replica.BeginJoint{Keys: plan.keys, Transactions: transactions, Others: plan.Owners.Acceptors()}
	return &jointWrite{view: v, plan: plan, begin: begin}
}

// NewJointRecovery returns the op that recovers a joint write which was pending when the member started.
// It has no result.
func NewJointRecovery(v JointView, pending replica.PendingJoint) Op {
	return &jointWrite{view: v, pending: pending, hasAnswered: true}
}

// Step implements Op.
func (w *jointWrite) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	switch e := e.(type) {
	case replica.Begin:
		w.start(now, &fx)
	case replica.Answer:
		w.take(now, e.Seq, e.Message, &fx)
	case replica.Lost:
		w.take(now, e.Seq, nil, &fx)
	case replica.Tick:
		w.tick(now, &fx)
	}
	fx.Tick = w.checkAt
	if !w.hasAnswered {
		fx.Tick = earliest(fx.Tick, w.view.Deadline)
	}
	return fx
}

func (w *jointWrite) start(now time.Time, fx *Effects) {
	w.checkAt = now.Add(jointTick)
	if len(w.begin.Keys) == 0 {
		w.revoke(now, fx)
		return
	}
	w.sendLocal(w.begin, w.plan.epoch, fx)
	fx.Deadline = w.view.Deadline
}

func (w *jointWrite) tick(now time.Time, fx *Effects) {
	if !now.Before(w.view.Deadline) {
		w.answer(inDoubt("the deadline passed before enough owners answered"), fx)
	}
	if now.Before(w.checkAt) {
		return
	}
	w.checkAt = now.Add(jointTick)
	if !w.hasAnswered {
		w.view.Peers.CoordinatorHealth(now, w.view.Self, w.plan.Owners[:], true) // its own disk may be the cause
	}
	if w.stage == confirming {
		w.beginAgain(now, fx)
	}
	if w.stage == revoking {
		w.judge(now, false, fx)
	}
	if len(fx.Sends) == 0 && (w.stage == offering || w.stage == revoking) {
		w.revoke(now, fx)
	}
}

// take handles an answer, or the loss of one if m is nil.
func (w *jointWrite) take(now time.Time, seq uint32, m replica.Message, fx *Effects) {
	number, index := seq>>jointIndexBits, int(seq&(1<<jointIndexBits-1))
	switch {
	case index == localIndex:
		w.takeLocal(now, m, fx)
	case number == 0:
		w.takeConfirmation(now, index-1, m, fx)
	case index < firstRevokeIndex && int(number) == len(w.pending.Offers):
		w.takeVote(now, index-firstOfferIndex, m, fx)
	case index >= firstRevokeIndex && number == w.round && w.stage == revoking:
		index -= firstRevokeIndex
		w.takePromise(now, index/causal.JointOwners, joint.Side(index%causal.JointOwners), m, fx)
	}
}

func (w *jointWrite) takeLocal(now time.Time, m replica.Message, fx *Effects) {
	switch m := m.(type) {
	case replica.JointBegun:
		w.pending, w.results = m.Pending, m.Results
		switch {
		case len(w.pending.Offers) > 0:
			w.offer(now, w.begin.Others[:], fx)
		case len(m.Unchanged) > 0:
			w.confirm(now, m.Unchanged, fx)
		default:
			w.finish(Result{}, fx)
		}
	case replica.Committed:
		if w.stage == amending {
			w.offer(now, []ring.MemberID{w.offerTo}, fx)
			return
		}
		w.finish(w.outcome(), fx)
	case replica.Failure:
		if w.stage == beginning && !m.Err.MaybeApplied {
			w.finish(Result{}, fx)
			return
		}
		// The member is stopping, or its disk has failed. Its next start recovers the joint write.
		w.finish(inDoubt(m.Err.Message), fx)
	}
}

// inDoubt returns the result of transactions that may or may not commit.
func inDoubt(cause string) Result {
	return Result{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, Message: cause + ": the outcome is unknown"}}
}

// outcome returns the result of a joint write whose verdict is durable.
func (w *jointWrite) outcome() Result {
	switch {
	case w.verdict.IsGuess:
		return inDoubt("two owners of a key have lost data")
	case w.verdict.Commits:
		return Result{Transactions: w.results}
	}
	return Result{}
}

// confirm asks the faster acceptor for the ballots of states that the transactions have only read.
func (w *jointWrite) confirm(now time.Time, unchanged []replica.JointState, fx *Effects) {
	w.stage = confirming
	w.checkAt = now.Add(jointTick)
	w.unchanged = unchanged
	w.unconfirmed = len(unchanged)
	fx.Epoch = w.plan.epoch
	fx.Deadline = w.view.Deadline
	to := w.view.faster(now, w.begin.Others)
	for i := range unchanged {
		fx.Sends = append(fx.Sends, replica.Send{
			Seq:       uint32(i + 1),
			To:        to,
			Partition: &unchanged[i].Partition,
			Message:   replica.Read{Key: unchanged[i].Key, MayOmitSeen: true},
		})
	}
}

func (w *jointWrite) takeConfirmation(now time.Time, key int, m replica.Message, fx *Effects) {
	if w.stage != confirming {
		return
	}
	answer, _ := m.(replica.ReadAnswer)
	ballot := causal.Object{Context: answer.Context}.Ballots().Accepted
	if ballot == 0 || ballot > w.unchanged[key].Base {
		w.beginAgain(now, fx)
		return
	}
	w.unconfirmed--
	if w.unconfirmed == 0 {
		w.finish(Result{Transactions: w.results}, fx)
	}
}

// beginAgain gives up a confirmation. An offer reaches both acceptors, and has a recovery.
func (w *jointWrite) beginAgain(now time.Time, fx *Effects) {
	w.stage = beginning
	w.begin.MustOffer = true
	w.start(now, fx)
}

// offer sends the last offer, which is durable in the pending record.
func (w *jointWrite) offer(now time.Time, to []ring.MemberID, fx *Effects) {
	w.stage = offering
	w.checkAt = now.Add(jointTick)
	w.offered = [2]requestState{failed, failed}
	states := w.pending.Offers[len(w.pending.Offers)-1]
	fx.Epoch = w.plan.epoch
	fx.Deadline = now.Add(jointMessageWithin)
	fx.Sends = slices.Grow(fx.Sends, len(to))
	for i, id := range to {
		w.offered[i] = outstanding
		fx.Sends = append(fx.Sends, replica.Send{
			Seq:       uint32(len(w.pending.Offers)<<jointIndexBits | (firstOfferIndex + i)),
			To:        id,
			Partition: &states[0].Partition,
			Message:   replica.JointOffer{States: states},
		})
	}
}

// takeVote handles an acceptor's answer to the last offer.
func (w *jointWrite) takeVote(now time.Time, acceptor int, m replica.Message, fx *Effects) {
	if _, isAccepted := m.(replica.Accepted); !isAccepted {
		w.offered[acceptor] = failed
		if f, ok := m.(replica.Failure); ok && replica.ReasonOf(f.Err) == replica.ReasonDiskFull {
			w.hasMetFullDisk = true
		}
		if w.stage == offering && !slices.Contains(w.offered[:], outstanding) {
			w.revoke(now, fx)
		}
		return
	}
	w.offered[acceptor] = answered
	switch {
	case w.offered == [2]requestState{answered, answered}:
		w.answer(Result{Transactions: w.results}, fx) // the two need not wait for the coordinator's disk
	case w.stage == ending:
	case w.recovery == nil:
		w.end(joint.Verdict{States: w.pending.Offers[0], Commits: true}, true, fx)
	default:
		w.end(w.recovery.Accepted(), true, fx)
	}
}

// revoke asks each side of each key that has not answered yet to promise the recovery's fence.
func (w *jointWrite) revoke(now time.Time, fx *Effects) {
	if w.recovery == nil {
		w.recovery = joint.NewRecovery(w.pending)
		w.round = 1
		w.asked = make([][causal.JointOwners]revocation, len(w.pending.Slots))
	}
	if w.hasMetFullDisk {
		w.view.Peers.SetNoRoomAt(now)
	}
	w.stage = revoking
	w.checkAt = now.Add(jointTick)
	clusterState := w.view.Latest()
	w.plan.epoch = clusterState.Ring.Epoch()
	fx.Epoch = w.plan.epoch
	fx.Deadline = now.Add(jointMessageWithin)
	keys := w.pending.Offers[0]
	for i := range keys {
		for side, slot := range w.pending.Slots[i] {
			s := joint.Side(side)
			if w.recovery.HasAnswer(i, s) {
				continue
			}
			owners := clusterState.Ring.Owners(keys[i].Partition)
			isLost := int(slot) >= len(owners) || (owners[slot] == w.view.Self) != (s == joint.Own) ||
				wasDeleted(clusterState, keys[i].Key.Type, w.pending.Epoch)
			w.recovery.SetLost(i, s, isLost)
			if isLost {
				w.asked[i][s].state = failed
				continue
			}
			w.asked[i][s] = revocation{to: owners[slot], state: outstanding}
			fx.Sends = append(fx.Sends, replica.Send{
				Seq:       w.round<<jointIndexBits | uint32(firstRevokeIndex+i*causal.JointOwners+side),
				To:        owners[slot],
				Partition: &keys[i].Partition,
				Message:   replica.Prepare{Key: keys[i].Key, Ballot: w.recovery.Fence(i), Revokes: true},
			})
		}
	}
}

// wasDeleted reports whether the bucket type that had the given name in an epoch is gone.
func wasDeleted(clusterState *state.State, name string, epoch ring.Epoch) bool {
	_, exists := clusterState.BucketType(name)
	return !exists || epoch.Compare(clusterState.DeletedTypes[name].ReusedIn) < 0
}

// takePromise handles the answer to a revocation.
func (w *jointWrite) takePromise(now time.Time, key int, s joint.Side, m replica.Message, fx *Effects) {
	asked := &w.asked[key][s]
	asked.state = failed
	switch m := m.(type) {
	case replica.Promise:
		asked.state = answered
		w.recovery.Answer(key, s, asked.to, m)
	case replica.Failure:
		w.recovery.SetLost(key, s, m.Err.Kind == replica.KindCorrupt)
	}
	isPatient := slices.ContainsFunc(w.asked, func(sides [causal.JointOwners]revocation) bool {
		return slices.ContainsFunc(sides[:], func(r revocation) bool { return r.state == outstanding && w.view.isUp(r.to) })
	})
	w.judge(now, isPatient, fx)
}

// judge carries out the recovery's verdict.
func (w *jointWrite) judge(now time.Time, isPatient bool, fx *Effects) {
	switch v := w.recovery.Verdict(isPatient, w.hasThreeOwners()); v.Action {
	case joint.End:
		w.end(v, false, fx)
	case joint.Offer:
		w.round++
		w.stage = amending
		w.pending = w.recovery.Pending()
		w.offerTo = v.To
		w.sendLocal(w.pending, w.pending.Epoch, fx)
	case joint.Ask:
		w.round++
		w.revoke(now, fx)
	}
}

// hasThreeOwners reports whether no key of the joint write has got further owners.
func (w *jointWrite) hasThreeOwners() bool {
	clusterState := w.view.Latest()
	return !slices.ContainsFunc(w.pending.Offers[0], func(s replica.JointState) bool {
		t, _ := clusterState.BucketType(s.Key.Type)
		return len(clusterState.Ring.FirstOwners(s.Partition, t.N)) != causal.JointOwners
	})
}

// end has the vnodes store the outcome, and release all keys.
func (w *jointWrite) end(v joint.Verdict, hasVote bool, fx *Effects) {
	w.stage = ending
	w.verdict = v
	states := v.States
	if len(states) < len(w.begin.Keys) {
		states = slices.Concat(states, w.begin.Keys)
	}
	if len(states) == 0 {
		for _, s := range w.pending.Offers[0] {
			states = append(states, replica.JointState{Key: s.Key, Partition: s.Partition})
		}
	}
	w.sendLocal(replica.EndJoint{ID: w.pending.ID, States: states, HasVote: hasVote}, w.pending.Epoch, fx)
}

func (w *jointWrite) sendLocal(m replica.Message, epoch ring.Epoch, fx *Effects) {
	fx.Epoch = epoch
	fx.Sends = append(fx.Sends, replica.Send{Seq: localIndex, To: w.view.Self, Message: m})
}

func (w *jointWrite) answer(r Result, fx *Effects) {
	if !w.hasAnswered {
		w.hasAnswered = true
		fx.Result = &r
	}
}

func (w *jointWrite) finish(r Result, fx *Effects) {
	w.answer(r, fx)
	fx.Finished = true
}
