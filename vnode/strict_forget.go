package vnode

import (
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// The record of a deleted strict (linearizable) key can be removed once the vnode's version vector
// is enough to reject the key's old states. That takes three steps:
//
//  1. An owner *closes* the record's term (range of ballots): it promises to accept no ballot up to
//     the term's end, for any strict key with the same n. The promise is an entry in its version
//     vector, so anti-entropy spreads it to the other owners.
//  2. A vnode runs anti-entropy with every owner, after that owner has closed the term. The vnode
//     then has all states of the term, and records that in a second vector entry. From then on it
//     ignores states of that term for keys that have no value here.
//  3. When every owner's vector has that second entry, reap removes the record, like any tombstone.

// closeLater remembers the Paxos ballot of a deleted key. The next call of closeTerms promises to
// reject further proposals in that ballot's term, which is the first step toward removing the key's
// record.
func (s *paxosState) closeLater(deleted causal.Object) {
	s.toClose = s.toClose.Join(deleted.ToForget())
}

// closeTerms promises to reject further proposals in the Paxos terms that closeLater has collected.
// That is costly: the next write to any key in such a term must repeat Paxos phase 1. So a vnode
// does it at most closingsPerWindow times per window.
func (s *paxosState) closeTerms(window time.Duration) {
	if s.view.Now.Before(s.closeTermsAt) {
		return
	}
	for class := 1; class <= s.view.Classes().Count(); class++ {
		ballot := causal.BallotsOf(s.toClose, class).Accepted
		if ballot != 0 && s.history.RaiseSeen(causal.Ballots{Promised: register.TermEnd(ballot)}.Vector(class)) {
			s.closeTermsAt = s.view.Now.Add(window / closingsPerWindow)
		}
	}
	s.toClose = nil
}

// recordMergedTerms records, in the vnode's version vector, the last Paxos term from which it has
// merged all owners' writes. Call it only if the vnode has no missing data.
func (s *paxosState) recordMergedTerms(role Role, incarnation uint64) {
	if !role.IsOwner {
		return
	}
	owners := s.view.Ring.OwnersChanged(s.id)
	for class := 1; class <= s.view.Classes().Count(); class++ {
		if !s.view.Classes().Holds(role.Slot, class) {
			continue
		}
		closed := causal.BallotsOf(s.history.Seen(), class).Promised
		for _, id := range s.view.OwnersOf(s.id, class) {
			other := s.history.Peer(id)
			switch {
			case id == s.view.Self:
			case other.Incarnation != incarnation || other.OwnersChanged != owners || !other.IsComplete:
				closed = 0
			default:
				closed = min(closed, causal.BallotsOf(other.Seen, class).Promised)
			}
		}
		s.history.RaiseSeen(causal.Ballots{Accepted: closed}.Vector(class))
	}
}
