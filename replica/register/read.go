package register

import "github.com/ringd/ringd/replica/causal"

// Report is one owner's answer to a read of a strict key.
type Report struct {
	// Accepted is the ballot of the owner's state, or 0 if it has none.
	Accepted causal.Ballot
	// Voted is set if the owner accepted its state as a Paxos acceptor, rather than just receiving a
	// copy.
	Voted bool
	// Merged is the ballot up to which the vnode is known to be up to date: it has merged every state
	// that Paxos chose at or below this ballot, for all its keys with this key's replication factor.
	Merged causal.Ballot
}

// Chosen returns the ballot of the state that a linearizable read may return, or 0 if the key does
// not exist. It reports false if the reports are inconclusive. The read must then query more
// owners, or go through the leader.
//
// A state is chosen if a majority voted for it. The key does not exist if a majority has no state
// for it. This case needs no votes, because a key's record is removed only after all owners have
// agreed on its deletion. One owner's Report.Merged does not overrule another's state, because the
// first owner's disk may have lost the record.
func Chosen(reports []Report, majority int) (causal.Ballot, bool) {
	for _, r := range reports {
		agreeing := 0
		for _, other := range reports {
			confirmsAbsence := r.Accepted == 0 && other.Accepted == 0
			votedForState := other.Accepted == r.Accepted && other.Voted
			if confirmsAbsence || votedForState {
				agreeing++
			}
		}
		if agreeing >= majority {
			return r.Accepted, true
		}
	}
	return 0, false
}

// EventVersion returns the version with which a change feed reports o, the result of a linearizable
// read. It is never 0. No earlier write of the key has a higher version, and every later write has
// one. The argument merged is the highest Report.Merged, and counts if the read found no record.
func EventVersion(o causal.Object, merged causal.Ballot) causal.Ballot {
	s := o.State()
	switch {
	case s == nil:
		// A deleted key's record is removed only after all owners have merged its ballot.
		return max(merged, 1)
	case s.Tombstone && s.State.Version <= s.State.Forgotten:
		// The state doesn't know the key's last deletion, for example because a refused write has
		// created the record again.
		return o.Ballots().Accepted
	}
	return s.State.Version
}
