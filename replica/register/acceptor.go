package register

import "github.com/ringd/ringd/replica/causal"

// Owner is the Paxos acceptor state that one owner holds for one strict key.
type Owner struct {
	// Known holds the key's stored Paxos state, and the vnode's seen vector (a version vector of all
	// writes that it has merged).
	causal.Known
	// Class is the key's replication class: the number of the group of keys with the same n (see
	// replica.Classes). It may differ from n once the cluster's number of replicas has been raised.
	Class int
	// Owners is the number of the key's owners. If it is zero, Class is used as that number.
	Owners int
}

// Promised returns the lowest ballot that the owner may still accept. Accepting a state implies a
// promise for the first ballot of that leader's term.
func (o Owner) Promised() causal.Ballot {
	b := o.Object.Ballots()
	return max(b.Promised, termStart(b.Accepted), causal.BallotsOf(o.Seen, o.Class).Promised)
}

// Promise handles a Paxos prepare request for ballot b, and returns the updated register to store.
// It reports false if the owner has promised a higher ballot. Promising the same ballot twice is
// safe, because only one proposer ever uses it.
func (o Owner) Promise(b causal.Ballot) (causal.Object, bool) {
	if b < o.Promised() {
		return causal.Object{}, false
	}
	after := o.register()
	after.Context = after.Context.Join(causal.Ballots{Promised: b}.Vector(o.Class))
	return after, true
}

// Accept handles a Paxos accept request, and returns the updated register to store. It reports
// false if the owner has promised a higher ballot. If the owner already holds a later state from
// the same leader's term, it keeps that state, which builds on the proposed one.
func (o Owner) Accept(proposed causal.Object) (causal.Object, bool) {
	ballot, have := proposed.Ballots().Accepted, o.Object.Ballots().Accepted
	switch {
	case ballot < o.Promised():
		return causal.Object{}, false
	case ballot < have:
		return o.Object, true
	case ballot == have:
		return o.Object.WithVote(true), true
	}
	return proposed.WithVote(true), true
}

// register returns the stored object if it holds Paxos state, and an empty object otherwise. An
// ordinary object can be left over from an earlier bucket type of the same name, which a disaster
// recovery dropped.
func (o Owner) register() causal.Object {
	if !o.Object.IsRegister() {
		return causal.Object{}
	}
	return o.Object
}

// Refutes reports whether merging two results of causal.LatestRegister would discard the value in
// other, although o has no later state: only a ballot from a seen vector makes o the later one.
// Either the key was deleted and forgotten, or a disk has lost its record.
func Refutes(o, other causal.Object) bool {
	ballot := other.Ballots().Accepted
	if !other.MustBeKept() || o.Ballots().Accepted < ballot {
		return false
	}
	s := o.State()
	return s == nil || causal.Ballot(s.Dot.Counter) < ballot
}
