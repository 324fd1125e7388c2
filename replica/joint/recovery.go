package joint

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// A Side is one of the three owners to which a joint write was first offered, as an index into an entry of
// replica.PendingJoint.Slots. If a slot moves, its new owner answers for the side.
type Side int

// Own is the side of the coordinator. The acceptors have the sides 1 and 2.
const Own Side = 0

// offersMax bounds the offers in a pending record. From then on, a recovery needs both other owners.
const offersMax = 8

// A Recovery finds the outcome of a pending joint write. Its driver revokes the offers at each side of
// each key: it has the owner promise Fence, and passes the outcome to Answer or SetLost. It then acts on the
// Verdict.
//
// Invariant: all answers were given for the present fences, which are above all offers.
type Recovery struct {
	pending replica.PendingJoint
	offered [][]causal.Object // the decoded states of pending.Offers
	// commits says, for each offer, whether it includes the transactions. It is unknown after a restart.
	commits []bool
	fences  []causal.Ballot
	answers [][causal.JointOwners]sideAnswer
	// isCampaign is true if the fences begin new terms of the coordinator.
	isCampaign bool
	// isLastResort is true if an earlier set of answers has allowed nothing but a guess.
	isLastResort bool
}

// sideAnswer is what one side has said of one key.
type sideAnswer struct {
	status sideStatus
	from   ring.MemberID
	latest causal.Object
	isHeld bool // see replica.Promise.IsHeld
}

// sideStatus says whether a side has answered for a key.
type sideStatus uint8

const (
	silent sideStatus = iota
	answered
	lost // the owner lacks the key's data, and needs the coordinator to get it back
)

// NewRecovery returns the recovery of a pending joint write. Its states must be intact: the coordinator has
// made them, or has checked them when it read the record.
func NewRecovery(p replica.PendingJoint) *Recovery {
	r := &Recovery{pending: p, commits: make([]bool, len(p.Offers))}
	r.commits[0] = true
	for _, offer := range p.Offers {
		states := make([]causal.Object, len(offer))
		for i := range offer {
			var err error
			if states[i], err = causal.DecodeObject(offer[i].Object); err != nil {
				panic(fmt.Sprintf("joint: a pending joint write has a malformed state: %v", err))
			}
		}
		r.offered = append(r.offered, states)
	}
	r.fenceLastOffer()
	return r
}

// fenceLastOffer sets the fences to the ends of the last offer's terms, so that they outbid no other owner.
func (r *Recovery) fenceLastOffer() {
	last := r.offered[len(r.offered)-1]
	r.fences = make([]causal.Ballot, len(last))
	for i := range last {
		r.fences[i] = register.TermEnd(last[i].Ballots().Accepted)
	}
	r.answers = make([][causal.JointOwners]sideAnswer, len(last))
	r.isCampaign = false
	r.isLastResort = false
}

// Pending returns the joint write, with the offers that the recovery has added.
func (r *Recovery) Pending() replica.PendingJoint { return r.pending }

// Fence returns the ballot that the owners have to promise for the key with the given position.
func (r *Recovery) Fence(key int) causal.Ballot { return r.fences[key] }

// HasAnswer reports whether a side has promised the key's fence.
func (r *Recovery) HasAnswer(key int, s Side) bool { return r.answers[key][s].status == answered }

// Answer records that a side has promised the key's fence. An answer that can't be decoded is ignored.
func (r *Recovery) Answer(key int, s Side, from ring.MemberID, m replica.Promise) {
	latest, err := causal.DecodeObject(m.Object)
	switch {
	case err != nil:
	case m.LacksData && !r.HasAnswer(key, s):
		r.answers[key][s] = sideAnswer{status: lost, latest: latest} // its marks still count
	case !m.LacksData && latest.IsRegister():
		r.answers[key][s] = sideAnswer{status: answered, from: from, latest: latest, isHeld: m.IsHeld}
	}
}

// SetLost records whether a side that has not answered is known to lack the key's data.
func (r *Recovery) SetLost(key int, s Side, isLost bool) {
	switch a := &r.answers[key][s]; {
	case a.status == answered:
	case isLost:
		a.status = lost
	default:
		a.status = silent
	}
}

// An Action is what the driver of a Recovery does next.
type Action uint8

// The actions.
const (
	// Wait means that more answers are needed.
	Wait Action = iota
	// End means that the coordinator stores Verdict.States without a vote, and releases the keys.
	End
	// Offer means that Pending has a new offer, and that the fences have changed. The coordinator syncs
	// the record, and sends the offer to Verdict.To.
	Offer
	// Ask means that all sides have to be asked again, and that earlier answers no longer count.
	Ask
)

// A Verdict is the next step of a Recovery.
type Verdict struct {
	Action Action
	To     ring.MemberID
	// States is nil if no key changes.
	States []replica.JointState
	// Commits is true if States includes the transactions.
	Commits bool
	// IsGuess is true if two owners of a key have lost it, so that the outcome is not known.
	IsGuess bool
}

// Accepted returns the verdict for a joint write whose last offer was accepted.
func (r *Recovery) Accepted() Verdict { return r.endWith(len(r.offered) - 1) }

// Verdict returns what the answers so far allow. With isPatient, it waits for both acceptors. It
// does so too if the keys have got a fourth owner, so that two are no majority.
func (r *Recovery) Verdict(isPatient, hasThreeOwners bool) Verdict {
	marked := r.marked()
	switch {
	case marked == len(r.offered)-1:
		return r.Accepted()
	case r.count(Own, silent) > 0:
		return Verdict{}
	case r.count(1, answered) > 0 && r.count(2, answered) > 0 && r.isEachKeyAnswered():
		// An owner accepts all keys or none, so any one key tells what it has accepted.
		return r.endWith(marked)
	case isPatient:
		return Verdict{}
	}
	for s := Side(1); s <= 2; s++ {
		if !hasThreeOwners || !r.isMajority(s) {
			continue
		}
		if to, isOne := r.onlyOwner(s); isOne && len(r.offered) < offersMax {
			return r.offerAgain(s, marked, to)
		}
		if other := 3 - s; r.count(other, lost) == len(r.answers) {
			return r.overwrite(s, marked)
		}
	}
	if r.count(1, silent)+r.count(2, silent) > 0 {
		return Verdict{}
	}
	return r.guess(marked)
}

// guess ends a joint write although two owners of a key lack its data. They can't get it back, and no
// operator can accept the loss, before the coordinator has released the key.
func (r *Recovery) guess(marked int) Verdict {
	if !r.isLastResort {
		// The answers may be older than the losses, and lack what was written in between.
		r.isLastResort = true
		clear(r.answers)
		return Verdict{Action: Ask}
	}
	if marked < 0 && r.count(1, answered)+r.count(2, answered) == 0 {
		marked = len(r.offered) - 1 // both acceptors may have accepted it, and the clients may have been told so
	}
	v := r.endWith(marked)
	v.IsGuess = true
	return v
}

// marked returns the latest offer that an answer shows to have been accepted, or -1.
func (r *Recovery) marked() int {
	for n, states := range slices.Backward(r.offered) {
		for i := range states {
			hasMark := func(a sideAnswer) bool { return register.HasMark(a.latest, states[i].Ballots().Accepted) }
			if slices.ContainsFunc(r.answers[i][:], hasMark) {
				return n
			}
		}
	}
	return -1
}

// count returns for how many keys a side has the given status.
func (r *Recovery) count(s Side, status sideStatus) (keys int) {
	for i := range r.answers {
		if r.answers[i][s].status == status {
			keys++
		}
	}
	return keys
}

func (r *Recovery) isEachKeyAnswered() bool {
	for i := range r.answers {
		if !r.HasAnswer(i, 1) && !r.HasAnswer(i, 2) {
			return false
		}
	}
	return true
}

// isMajority reports whether the answers of the coordinator and of side s show the latest state of each key.
func (r *Recovery) isMajority(s Side) bool {
	for i := range r.answers {
		own, other := &r.answers[i][Own], &r.answers[i][s]
		isDisputed := register.Refutes(own.latest, other.latest) || register.Refutes(other.latest, own.latest)
		if own.status != answered || other.status != answered || other.isHeld || isDisputed {
			return false
		}
	}
	return true
}

// onlyOwner reports whether one member has answered for all keys of a side, and returns it.
func (r *Recovery) onlyOwner(s Side) (ring.MemberID, bool) {
	first := r.answers[0][s].from
	for i := range r.answers {
		if r.answers[i][s].from != first {
			return first, false
		}
	}
	return first, true
}

// endWith returns the verdict that stores the given offer, or none if it is -1.
func (r *Recovery) endWith(offer int) Verdict {
	if offer < 0 {
		return Verdict{Action: End}
	}
	return Verdict{Action: End, States: r.pending.Offers[offer], Commits: r.commits[offer]}
}

// offerAgain makes a new offer of the keys' latest states, so that one acceptor suffices to decide.
func (r *Recovery) offerAgain(s Side, marked int, to ring.MemberID) Verdict {
	// A waiting write campaigns just above the fence. The offer skips a term to outbid it.
	states, objects := r.latestStates(s, marked, func(i int) causal.Ballot {
		return register.NextTerm(r.nextTerm(i), r.slotOf(i))
	})
	r.pending.Offers = append(slices.Clip(r.pending.Offers), states)
	r.offered = append(r.offered, objects)
	r.commits = append(r.commits, marked >= 0 && r.commits[marked])
	r.fenceLastOffer()
	return Verdict{Action: Offer, To: to}
}

// overwrite ends a joint write that no single member can accept any more. The coordinator wins a campaign
// for each key with side s, and stores the latest states under the new terms. The third side must get
// them from the coordinator before it votes again, so they replace whatever it has kept.
func (r *Recovery) overwrite(s Side, marked int) Verdict {
	hasWon := r.isCampaign
	for i, fence := range r.fences {
		hasWon = hasWon && r.highestPromise(i) == fence
	}
	if hasWon {
		states, _ := r.latestStates(s, marked, r.Fence)
		return Verdict{Action: End, States: states, Commits: marked >= 0 && r.commits[marked]}
	}
	for i := range r.fences {
		r.fences[i] = register.NextTerm(r.nextTerm(i), r.slotOf(i))
	}
	clear(r.answers)
	r.isCampaign = true
	return Verdict{Action: Ask}
}

// latestStates returns each key's latest state among the coordinator's, that of side s, and that of the
// marked offer, as a new state in the given term.
func (r *Recovery) latestStates(
	s Side, marked int, termOf func(key int) causal.Ballot,
) ([]replica.JointState, []causal.Object) {
	states := slices.Clone(r.pending.Offers[0])
	objects := make([]causal.Object, len(states))
	for i := range states {
		latest := causal.Merge(r.answers[i][Own].latest, r.answers[i][s].latest)
		if marked >= 0 {
			latest = causal.Merge(latest, r.offered[marked][i])
		}
		objects[i] = register.Reoffer(latest, r.slotOf(i), termOf(i))
		states[i].Base = latest.Ballots().Accepted
		states[i].Object = causal.AppendObject(nil, objects[i])
	}
	return states, objects
}

func (r *Recovery) slotOf(key int) int { return int(r.pending.Slots[key][Own]) }

// nextTerm returns a term of the coordinator above all ballots of a key that it knows.
func (r *Recovery) nextTerm(key int) causal.Ballot {
	return register.NextTerm(r.highestPromise(key), r.slotOf(key))
}

func (r *Recovery) highestPromise(key int) causal.Ballot {
	highest := r.fences[key]
	for _, a := range r.answers[key] {
		b := a.latest.Ballots()
		highest = max(highest, b.Promised, b.Accepted)
	}
	return highest
}
