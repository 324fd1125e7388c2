package cluster

import "github.com/ringd/ringd/cluster/state"

// stateVote is what one member has as the cluster state of some version.
type stateVote struct {
	// Hash is empty if the member does not know that version.
	Hash string `json:"hash,omitempty"`
	// IsLogged is true if the member has computed the state from its own raft log. Any other state
	// may be a copy of a wrong one, and so can't prove that a third is wrong.
	IsLogged bool `json:"logged,omitempty"`
}

// voteOn returns this member's vote on the state with the given id.
func (b *nodeBase) voteOn(id state.ID) stateVote {
	own, isLogged := b.ownState(id)
	if own == nil {
		return stateVote{}
	}
	return stateVote{Hash: own.hash(), IsLogged: isLogged}
}

// ownState returns this member's state with the given id, or nil. It prefers the one from the raft log.
func (b *nodeBase) ownState(id state.ID) (_ *hashedState, isLogged bool) {
	if logged := b.history.find(id); logged != nil {
		return logged, true
	}
	if served := b.hashedServed(); served.id == id {
		return served, false
	}
	return nil, false
}

// stateVerdict is the outcome of a vote on one state.
type stateVerdict int

const (
	stateUnopposed stateVerdict = iota // nobody has another state, or a majority has this one
	stateDisputed                      // somebody has another state, and nothing is proven
	stateRight                         // the logs of a majority give this state
	stateWrong                         // the logs of a majority give another state
)

// countVotes judges the state with the given hash. It takes one vote for each member that was
// asked, even if that gave no answer.
func countVotes(hash string, votes []stateVote) stateVerdict {
	majority := max(2, len(votes)/2+1) // The log of a single member proves nothing against its own file.
	logged := make(map[string]int)
	same, different := 0, 0
	for _, v := range votes {
		if v.IsLogged {
			logged[v.Hash]++
		}
		if v.Hash == hash {
			same++
		} else if v.Hash != "" {
			different++
		}
	}
	if logged[hash] >= majority {
		return stateRight
	}
	for _, n := range logged {
		if n >= majority {
			return stateWrong
		}
	}
	if different > 0 && same < majority {
		return stateDisputed
	}
	return stateUnopposed
}
