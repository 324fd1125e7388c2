package register

import (
	"cmp"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// offerOwnersMax is the highest replication factor at which a new key's first write may skip Paxos
// phase 1. That shortcut requires the first owner and any one other owner to form a majority.
const offerOwnersMax = 3

// A SharedTerm is a leadership term that a partition's first owner uses to create all new keys with
// the same replication factor. It saves running Paxos phase 1 for each new key. It does not survive
// a restart of the vnode.
type SharedTerm struct {
	// Campaign holds the term's first ballot, and the vnode's incarnation that chose
	// it.
	Campaign replica.Campaign
	// IsWon is set once a majority has durably promised to reject all earlier terms. That ensures that
	// the vnode can't choose this term again after a restart.
	IsWon bool
}

// IsShared reports whether b belongs to a [SharedTerm], rather than to a term for a single key.
func IsShared(b causal.Ballot) bool { return slotOf(b) == sharedSlot }

// ClosedBy returns the highest ballot that an owner must reject for other keys too, once it has
// promised b for one key. If b begins a [SharedTerm], that is b-1, and it applies to all keys of
// the partition with the same replication factor. For any other b, ClosedBy returns 0.
func ClosedBy(b causal.Ballot) causal.Ballot {
	if !IsShared(b) || b != termStart(b) {
		return 0
	}
	return b - 1
}

// ProposeOrOffer is like [Owner.Propose], but creates new keys in the given [SharedTerm], and
// returns that term updated. Until a majority has promised the term, a key's first write runs Paxos
// phase 1 for it. After that, a first write can skip phase 1 and send Decision.Offer directly to
// one other owner.
func (o Owner) ProposeOrOffer(p Proposer, shared SharedTerm, m replica.Propose) (Decision, SharedTerm) {
	if m.MajorityHasClosed && m.Won == shared.Campaign {
		shared.IsWon = true
	}
	if !o.isFirstWrite(p, m) {
		d := o.Propose(p, m)
		d.Closed = m.Closed
		return d, shared
	}
	if promised := max(o.Promised(), p.floor()); shared.Campaign.Incarnation != p.Incarnation || shared.Campaign.Ballot <= promised {
		shared = SharedTerm{Campaign: replica.Campaign{Ballot: NextTerm(promised, sharedSlot), Incarnation: p.Incarnation}}
	}
	term := shared.Campaign.Ballot
	d := Decision{Campaign: term, Closed: ClosedBy(term)}
	d.Register, _ = o.Promise(term)
	if shared.IsWon {
		// Treat the key as deleted rather than as never written. It may have been written in any earlier
		// term, and the other owner may since have removed all record of that.
		deleted := causal.Object{Context: causal.Ballots{Accepted: d.Closed}.Vector(o.Class)}
		if first := p.apply(deleted, m, o.Class, term+1); first.Version != 0 {
			d.Offer = first.Register
		}
	}
	return d, shared
}

// isFirstWrite reports whether m may create its key without Paxos phase 1. It must be the first
// attempt, at the partition's first owner, for a key of which that owner has no record. The write
// also needs a request id, so that the owner can later recognize it in the offered state.
func (o Owner) isFirstWrite(p Proposer, m replica.Propose) bool {
	w := &m.Write
	isCreation := !w.Confirm && !w.Delete && !w.IfMatch && !w.IfExists && w.Patch == nil &&
		w.Request != causal.RequestID{} &&
		(w.Step == nil || w.Step.Kind == replica.StepLock)
	isFirstTry := m.Since == 0 && m.Above == 0 && m.Won == replica.Campaign{}
	owners := cmp.Or(o.Owners, o.Class)
	return p.Slot == 0 && owners > 1 && owners <= offerOwnersMax && !o.Object.IsRegister() && isCreation && isFirstTry
}

// AcceptOffer is like [Owner.Accept] for a Decision.Offer, which is proposed without Paxos phase 1.
// An offer assumes that the key is new, so the owner rejects it if it has any record of the key.
func (o Owner) AcceptOffer(offered causal.Object) (causal.Object, bool) {
	if o.Object.IsRegister() {
		return causal.Object{}, false
	}
	return o.Accept(offered)
}
