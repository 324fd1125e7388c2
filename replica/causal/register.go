package causal

import (
	"cmp"
	"errors"
	"slices"
)

// A register is the Object of a key in a strict bucket type. It has at most one sibling, its
// *state*. Its context has up to two entries with reserved actors, whose counters are ballots. So
// Merkle trees, anti-entropy sessions and moves treat a register like any other object. This file
// says how registers merge. Package register says how owners agree on a state.

// Ballot orders the states of a register: a higher ballot replaces a lower one. Zero means no ballot.
type Ballot uint64

// These actor ids are reserved for storing Paxos ballots in a version vector. As in every actor id,
// the lowest byte holds the replication class, which all keys with the same n share. A vnode's
// random actor id is no more likely to collide with these ids than with another vnode's.
const (
	acceptedActor Actor = 0xffff_ffff_ffff_f000
	promisedActor Actor = 0xffff_ffff_ffff_f100
)

// Ballots are the two Paxos ballots stored in the reserved entries of a version vector. In the
// context of a strict key, they apply to that key. In a vnode's seen vector, they apply to all
// strict keys of one replication class.
type Ballots struct {
	// Accepted is, for one key, the ballot of its stored Paxos state. In a vnode's seen vector, it
	// is a watermark: up to this ballot, the vnode has merged every state that a majority accepted,
	// and no further state can be accepted.
	Accepted Ballot
	// Promised is the Paxos promise: the owner rejects any state with a lower ballot.
	Promised Ballot
}

// BallotsOf returns the Paxos ballots stored in v for the given replication class.
func BallotsOf(v Vector, class int) Ballots {
	return Ballots{Ballot(v.Get(acceptedActor | Actor(class))), Ballot(v.Get(promisedActor | Actor(class)))}
}

// Vector returns a version vector that holds only the ballots b, for the given replication class.
func (b Ballots) Vector(class int) Vector {
	v := make(Vector, 0, 2)
	if b.Accepted != 0 {
		v = append(v, Entry{acceptedActor | Actor(class), uint64(b.Accepted)})
	}
	if b.Promised != 0 {
		v = append(v, Entry{promisedActor | Actor(class), uint64(b.Promised)})
	}
	return v
}

// Dot returns the dot of the state with the ballot b.
func (b Ballot) Dot(class int) Dot { return Dot{acceptedActor | Actor(class), uint64(b)} }

// Promises returns only the entries of v that hold promised Paxos ballots.
func (v Vector) Promises() Vector {
	return slices.DeleteFunc(v.Clone(), func(e Entry) bool { return e.Actor&^0xff != promisedActor })
}

// State is the Paxos metadata stored with the value of a strict key. It is immutable once it is
// part of an object.
type State struct {
	// Version is the ballot of the write that made the value. It stays when the value is proposed
	// again with a higher ballot.
	Version Ballot
	// Leader identifies the vnode that proposed the state by its incarnation, a random number that
	// changes at each restart.
	Leader uint64
	// Voted says that this owner accepted the state. It is false if the owner has only copied the
	// state from another one, which it may do despite a higher promise. Any merge that changes the
	// register clears Voted. It is not part of the digest.
	Voted bool
	// Recent lists the latest writes, oldest first, except for those in the field Once.
	Recent []RecentWrite
	// Forgotten says how far back the key's history of writes is complete: every write with a
	// higher version is listed in State.Recent or State.Once.
	Forgotten Ballot
	// The field Once lists the exactly-once writes for which a retry may still arrive, oldest first.
	// For a series of request ids (see series.go), only the latest is kept.
	Once []OnceWrite
	// Ledger holds the key's transaction state, encoded by replica/txn: its lock, and the commit
	// records of the transactions whose outcome is recorded at this key. It is nil if there is
	// none.
	Ledger []byte
	// Staged is the write to apply if the transaction that holds the lock commits. It has no Dot and no
	// State, and its value is always inline. It is nil if no write is staged, and in the result of
	// Object.Header.
	Staged *Sibling
	// Marks holds, for each slot, the ballot of the last joint write that the slot's owner coordinated
	// and that has led to this state, or 0. Every state inherits the marks of the one that it is built
	// on, so a coordinator can find out whether its write was accepted, however many have followed.
	Marks [JointOwners]Ballot
}

// JointOwners is the number of owners that the keys of a joint write have.
const JointOwners = 3

func (s *State) hasMarks() bool { return s.Marks != [JointOwners]Ballot{} }

// RecentWrite is an entry in a strict key's history of writes. Request is a hash of the write's
// request id.
type RecentWrite struct {
	Request uint64
	Version Ballot
}

// OnceWrite is an exactly-once write in a strict key's history. Its Version is 0 if the write was
// permanently rejected.
type OnceWrite struct {
	Request RequestID
	Version Ballot
}

// IsRegister reports whether o is a Paxos register: the object of a strict key, holding a state or
// a promise.
func (o Object) IsRegister() bool {
	return len(o.Context) > 0 && o.Context[0].Actor&^0x1ff == acceptedActor
}

// class returns the replication class of o, which is shared by all keys with the same n. o must be
// a Paxos register.
func (o Object) class() int { return int(uint8(o.Context[0].Actor)) }

// Ballots returns the ballots of a register. They are zero for any other object.
func (o Object) Ballots() Ballots {
	if !o.IsRegister() {
		return Ballots{}
	}
	return BallotsOf(o.Context, o.class())
}

// State returns the only sibling of a strict key's object. It returns nil if there is none, or if
// the key is not strict.
func (o Object) State() *Sibling {
	if len(o.Siblings) == 0 || o.Siblings[0].State == nil || !o.IsRegister() {
		return nil
	}
	return &o.Siblings[0]
}

// MustBeKept reports whether o holds a value, or a strict key's exactly-once history or transaction
// state. Any other object only records a deletion, so a vnode may remove it once the vnode's seen
// vector covers it (see Forgettable).
func (o Object) MustBeKept() bool {
	s := o.State()
	if o.Live() {
		return true
	}
	return s != nil && (len(s.State.Once) > 0 || s.State.Ledger != nil)
}

// IsUnsettled reports whether o belongs to a strict key and holds a transaction's lock or commit
// record. Its value may then be out of date.
func (o Object) IsUnsettled() bool {
	s := o.State()
	return s != nil && s.State.Ledger != nil
}

// HasVote reports whether o holds a Paxos state that this owner accepted itself, as opposed to one
// that it copied from another owner.
func (o Object) HasVote() bool {
	s := o.State()
	return s != nil && s.State.Voted && Ballot(s.Dot.Counter) == o.Ballots().Accepted
}

// WithVote returns o with State.Voted set to the given value.
func (o Object) WithVote(voted bool) Object {
	if s := o.State(); s != nil && s.State.Voted != voted {
		sibling, state := *s, *s.State
		sibling.State = &state
		state.Voted = voted
		o.Siblings = []Sibling{sibling}
	}
	return o
}

// areRegisters reports whether one of a and b is a register, and the other one is a register or empty.
func areRegisters(a, b Object) bool {
	if a.IsRegister() {
		return b.IsRegister() || len(b.Context) == 0
	}
	return len(a.Context) == 0 && b.IsRegister()
}

// mergeRegisters merges two Paxos registers, keeping the later state and the higher promise. The
// Outcome is Unchanged or Merged, never Replaced.
func mergeRegisters(a, b Object) (Object, Outcome) {
	out := Object{Context: a.Context.Join(b.Context), Siblings: a.Siblings}
	switch {
	case compareStates(a, b) < 0:
		out.Siblings = b.Siblings
	case a.Context.Dominates(b.Context):
		return a, Unchanged
	}
	return out, Merged
}

// compareStates orders two Paxos registers by their accepted ballots. In a tie, a deletion counts
// as later. Different states can tie only because a deleted key may take on the ballot of a vnode's
// seen vector: see Vouch and LatestRegister.
func compareStates(a, b Object) int {
	rank := func(o Object) (isDeleted int, dot uint64) {
		if len(o.Siblings) == 0 {
			return 1, 0
		}
		if !o.MustBeKept() {
			isDeleted = 1
		}
		return isDeleted, o.Siblings[0].Dot.Counter
	}
	deletedA, dotA := rank(a)
	deletedB, dotB := rank(b)
	return cmp.Or(cmp.Compare(a.Ballots().Accepted, b.Ballots().Accepted),
		cmp.Compare(deletedA, deletedB), cmp.Compare(dotA, dotB))
}

// receiveRegister implements Receive for strict keys. It keeps a deleted value from coming back: if
// the stored object is absent or only records a deletion, it ignores incoming states up to the
// accepted ballot in the vnode's seen vector.
func receiveRegister(have Object, seen Vector, incoming Object) (Object, Outcome) {
	if !incoming.IsRegister() {
		return have, Unchanged
	}
	class, ballots := incoming.class(), incoming.Ballots()
	if !have.MustBeKept() && ballots.Accepted <= BallotsOf(seen, class).Accepted {
		incoming = Object{Context: Ballots{Promised: ballots.Promised}.Vector(class)}
		if len(incoming.Context) == 0 || incoming.Forgettable(seen) {
			return have, Unchanged
		}
	}
	out, outcome := mergeRegisters(have, incoming)
	closed := BallotsOf(seen, class).Promised
	if have.MustBeKept() && !out.MustBeKept() && out.State() != nil && ballots.Accepted <= closed {
		// This deletion arrives late: the vnode has already closed the range of ballots that it
		// belongs to. The other owners may have synced that range without the deletion, if its
		// sender has lost it since. Raise the key's promised ballot above the range, which keeps
		// the tombstone until anti-entropy has compared all owners again.
		out.Context = out.Context.Join(Ballots{Promised: closed + 1}.Vector(class))
	}
	if outcome != Unchanged {
		// Clear State.Voted after any change, even one that only raised the promised ballot. The
		// member may have cast that vote as the owner of a different replica slot.
		out = out.WithVote(false)
	}
	return out, outcome
}

// Known is a snapshot of what one vnode knows about a key: its object, which may be empty, and the
// version vector of all writes that it has merged.
type Known struct {
	Object Object
	Seen   Vector
}

// LatestRegister merges several vnodes' replicas of a strict key. The result also includes the
// ballots from the vnodes' seen vectors, where these apply to the key.
func LatestRegister(class int, all ...Known) Object {
	var latest Object
	for _, k := range all {
		o, floor := k.Object, BallotsOf(k.Seen, class)
		if !o.IsRegister() {
			o = Object{}
		}
		if o.MustBeKept() {
			floor.Accepted = 0
		}
		o.Context = o.Context.Join(floor.Vector(class))
		latest, _ = mergeRegisters(latest, o)
	}
	return latest
}

// ToForget returns the version vector that a vnode must have seen before it may remove o, an object
// without a value. For a strict key, it also covers any state that could still be proposed under
// the promised ballot.
func (o Object) ToForget() Vector {
	if !o.IsRegister() {
		return o.Context
	}
	b := o.Ballots()
	return Ballots{Accepted: max(b.Accepted, b.Promised)}.Vector(o.class())
}

// checkState returns an error if o is a Paxos register with more than one sibling, or with a
// sibling that lacks a State.
func (o Object) checkState() error {
	if o.IsRegister() && len(o.Siblings) > 0 && (len(o.Siblings) > 1 || o.State() == nil) {
		return errors.New("object: a strict key has several siblings, or a sibling without Paxos state")
	}
	return nil
}
