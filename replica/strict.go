package replica

import "github.com/ringd/ringd/replica/causal"

// These messages let the owners of a strict key agree on its state. Package register explains the protocol.

// Propose asks the coordinator's own vnode to apply a write to a strict key. The vnode answers
// twice: with Campaign or Proposed immediately, and with Committed when its part is durable.
type Propose struct {
	Write Write
	// Since is the lowest version with which this coordinator, or one before it, has proposed the
	// write. It is 0 if there is none.
	Since causal.Ballot
	// Above is the highest promised ballot that made another owner reject this coordinator. The
	// next ballot must exceed it.
	Above causal.Ballot
	// Won is the campaign (Paxos phase 1) for which a majority has sent promises, or zero.
	Won Campaign
	// Latest is the most recent state of the key among the promises for the campaign in the field Won.
	Latest causal.Object
	// MajorityHasClosed is true if a majority of the owners has durably promised to reject the
	// ballots of all earlier leadership terms, for other keys too. See Promise.HasClosed.
	MajorityHasClosed bool
	// Closed is set if this write tried to skip the Prepare phase, and an owner rejected it. That
	// owner rejects all ballots up to Closed, for other keys too (see Outbid.Closed).
	Closed causal.Ballot
	// Verified is true if the promises for Won were asked for with Prepare.Verified.
	Verified bool
}

// Disputed refuses a Propose that would delete the vnode's value only because another owner has no
// record of it. The coordinator has to campaign again, with Prepare.Verified.
type Disputed struct{}

// Campaign says that the vnode does not lead the key, and has promised Ballot to itself. The
// coordinator has to get the same promise from a majority, and to propose again.
type Campaign struct {
	Ballot      causal.Ballot
	Incarnation uint64 // changes when the vnode restarts or loses data
}

// Proposed carries the state that the other owners have to accept. The other fields are the outcome
// of the write, which holds once a majority has accepted the state.
type Proposed struct {
	Object []byte // causal encoding, with its value
	Ballot causal.Ballot
	// Version is the version that the write got, in this or an earlier attempt. It is 0 if no
	// attempt is known to have been applied.
	Version causal.Ballot
	// Refusal says why this attempt was not applied. If MaybeApplied is set, an earlier attempt may have been.
	Refusal *Error
	// Offer, if not zero, lets the first write of a new key skip the Prepare phase. The vnode has
	// promised Offer.Ballot, but has not stored the state. The coordinator may send the state to one
	// other owner. If that owner accepts it, the ballot counts as promised by a majority.
	Offer Campaign
	// Step is the outcome of the transaction step in Write.Step, if any.
	Step *StepAnswer
}

// Prepare asks an owner to promise that it accepts no state of the key below Ballot. The answer is Promise or Outbid.
type Prepare struct {
	Key    Key
	Ballot causal.Ballot
	// Verified is as in [Read].
	Verified bool
	// Revokes is true if the sender recovers a joint write, and Ballot is above its offers. The owner
	// then answers with Promise even if it has promised a higher ballot, and even while a joint write of
	// its own is pending.
	Revokes bool
}

// Promise is the positive answer to Prepare. It is sent once the promise is durable.
type Promise struct {
	// Object is the owner's Paxos state of the key, in the causal encoding with its value. Its
	// ballots are merged with those that the vnode records for all its keys (see
	// causal.LatestRegister).
	Object []byte
	// HasClosed is true if the promise extends to all keys of the partition with the same replication
	// factor: the owner durably rejects lower ballots for all of them. Only a ballot that begins a
	// register.SharedTerm gets such a promise.
	HasClosed bool
	// IsHeld is true if a pending joint write of the owner may yet replace Object, despite the promise.
	// It is set only in the answer to a Prepare that revokes.
	IsHeld bool
	// LacksData is true if the owner has yet to get the partition's data from the others, for which it may
	// need the sender. Object then has no value, and may be outdated. It is set only like IsHeld.
	LacksData bool
}

// Accept asks an owner to accept a state of a strict key. The answer is Accepted or Outbid.
type Accept struct {
	Key    Key
	Object []byte // causal encoding, with its value
	// IsOffer is true if the coordinator has skipped the Prepare phase. The owner may then accept the
	// state only if it has no record of the key.
	IsOffer bool
}

// Accepted says that the owner durably has the state, or a later one that was derived from it.
type Accepted struct{}

// Outbid refuses a Prepare or an Accept, because the owner has promised a higher ballot. It also
// refuses an Accept with IsOffer set if the owner already has a record of the key.
type Outbid struct {
	Promised causal.Ballot
	// Closed is the ballot up to which the owner rejects proposals for all keys of the partition with
	// this key's replication factor. It is set only in the answer to an Accept with IsOffer set.
	Closed causal.Ballot
}

func (Propose) message()  {}
func (Campaign) message() {}
func (Proposed) message() {}
func (Disputed) message() {}
func (Prepare) message()  {}
func (Promise) message()  {}
func (Accept) message()   {}
func (Accepted) message() {}
func (Outbid) message()   {}
