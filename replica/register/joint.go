package register

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// This file has the rules for one key of a joint write. Package joint explains the protocol.

// DraftWritesMax is how many writes a Draft can take.
const DraftWritesMax = 1024

// A Draft is the state of a key while the coordinator of a joint write executes transactions on it.
type Draft struct {
	proposer Proposer
	class    int
	state    causal.Sibling
	// base is the ballot of the state that the draft began with. The draft has used the ballots above
	// first, up to last.
	base, first, last causal.Ballot
	// isChosen is true if the state that the draft began with is known to be chosen.
	isChosen bool
}

// Draft begins the next state of the key, whose stored object must have its value. Unless the owner
// leads the key, it takes its next term without a campaign: an acceptance of the state is a promise too.
//
// Draft reports false if a transaction has locked the key, or if another owner is campaigning for it. A
// stream of joint writes would otherwise outbid every such campaign.
func (o Owner) Draft(p Proposer) (Draft, bool) {
	latest := causal.LatestRegister(o.Class, o.Known)
	d := Draft{proposer: p, class: o.Class, state: stateOf(latest), base: latest.Ballots().Accepted}
	ledger, decodeErr := txn.LedgerIn(&d.state)
	promise := o.Object.Ballots().Promised
	isContested := promise > d.base && promise == termStart(promise) && slotOf(promise) != p.Slot
	if decodeErr != nil || len(ledger.Intents) > 0 || isContested {
		return Draft{}, false
	}
	if namesNoState(d.base) {
		// An acceptor may have merged further terms than this owner, but none that this owner has not closed.
		d.state.State.Forgotten = max(d.base, causal.BallotsOf(o.Seen, o.Class).Promised)
	}
	// A coordinator votes for a state of its own joint write only after another owner has accepted it.
	s := d.state.State
	d.isChosen = o.Object.HasVote() && s.Leader == p.Incarnation && s.Marks[p.Slot] == d.base
	d.first = d.base
	promised := max(o.Promised(), p.floor())
	if !o.leads(p.Incarnation, promised) || d.base+DraftWritesMax >= TermEnd(d.base) {
		d.first = NextTerm(max(promised, d.base), p.Slot)
	}
	d.last = d.first
	return d, true
}

// State returns the key's present value or tombstone. The caller must not modify it.
func (d *Draft) State() *causal.Sibling { return &d.state }

// Chosen returns the ballot of the key's state, and reports whether that state is unchanged, and known to be chosen.
func (d *Draft) Chosen() (causal.Ballot, bool) { return d.base, d.isChosen && d.last == d.first }

// Admits reports whether the key, as the primary of a transaction, is sure that it has neither committed
// nor refused an attempt of w, and has room to remember it.
func (d *Draft) Admits(w *replica.Write) bool {
	s := d.state.State
	isKnown := versionOf(s, w.Request) != 0 || isSuperseded(s, w.Request) || wasRefused(s, w.Request)
	return !isKnown && d.proposer.checkOnceCapacity(s, w) == nil
}

// Plan returns the value or tombstone that w would store. It fails if w has a patch that can't be applied.
func (d *Draft) Plan(w replica.Write) (causal.Sibling, *replica.Error) {
	var refusal *replica.Error
	if w.Patch != nil {
		w, refusal = d.proposer.Patcher.Patched(w, d.state)
	}
	return w.Sibling(d.proposer.Time), refusal
}

// Write makes next, a result of Plan, the key's state, with a new version.
func (d *Draft) Write(next causal.Sibling) {
	d.last++
	next.State = d.state.State
	next.State.Version = d.last
	d.state = next
}

// Remember records that w has made the key's present version, so that a retry of w is recognized.
func (d *Draft) Remember(w *replica.Write) { d.proposer.remember(d.state.State, w) }

// Finish returns the new state with the coordinator's mark, and the ballot of the state that it was
// built on. A key that was not written gets a new ballot too, so that an acceptance confirms its value.
func (d *Draft) Finish() (offered causal.Object, base causal.Ballot) {
	ballot := max(d.last, d.first+1)
	d.state.State.Marks[d.proposer.Slot] = ballot
	return d.proposer.registerOf(d.state, d.class, ballot), d.base
}

// Reoffer returns the state in latest, a result of causal.LatestRegister, as the owner of a slot offers
// it again in the given term. No owner leads the key afterwards.
func Reoffer(latest causal.Object, slot int, term causal.Ballot) causal.Object {
	next := stateOf(latest)
	next.State.Leader = 0
	next.State.Marks[slot] = term + 1
	return votedFor(next, replica.ClassOf(latest.Context[0].Actor), term+1)
}

// HasMark reports whether the state in o was offered in a joint write under the given ballot, or
// follows from the state that was.
func HasMark(o causal.Object, ballot causal.Ballot) bool {
	s := o.State()
	return s != nil && slices.Contains(s.State.Marks[:], ballot)
}

// namesNoState reports whether base stands for a key that was never written, or was deleted in a merged term.
func namesNoState(base causal.Ballot) bool { return base == 0 || base == TermEnd(base) }

// MayAcceptJoint reports whether the owner may accept a state that a joint write has built on the state
// with the ballot base. Its coordinator has not campaigned, so the owner checks that a campaign would
// have found no later state here.
func (o Owner) MayAcceptJoint(offered, base causal.Ballot) bool {
	// No state has the last ballot of a term. Such a base is from the seen vector of a coordinator that
	// lacks the key, and only a campaign can tell whether the value was deleted or lost.
	isDisputed := base == TermEnd(base) && o.Object.MustBeKept()
	latest := o.Object.Ballots().Accepted
	// Owners merge a term at different times. If neither has a value, the merged ballot tells nothing new.
	if !o.Object.MustBeKept() && !namesNoState(base) {
		latest = max(latest, causal.BallotsOf(o.Seen, o.Class).Accepted)
	}
	return offered >= o.Promised() && latest <= base && !isDisputed
}

// StoreJoint returns the register to store for a decided state of a joint write. The owner votes for the
// state if it may, and has promised no higher ballot meanwhile. Otherwise it copies the state, as
// anti-entropy would, which is safe to repeat at any time.
func (o Owner) StoreJoint(decided causal.Object, mayVote bool) causal.Object {
	if after, ok := o.Accept(decided); ok && mayVote {
		return after
	}
	after, _ := causal.Receive(o.register(), o.Seen, decided)
	return after
}
