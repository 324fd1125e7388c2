package vnode

import (
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/register"
)

// The record of a deleted strict (linearizable) key can be removed once the vnode's vector "seen" is enough to reject the
// key's old states. That takes three steps:
//
//  1. An owner *closes* the record's term: it promises, for all strict keys of the class, to accept nothing up to the
//     end of that term. The promise is an entry of seen, so exchanges spread it to the other owners.
//  2. A vnode that was compared with every owner after that owner had closed the term has merged all states of the term.
//     It notes that in another entry of seen. From then on it ignores states of that term for keys that have no value here.
//  3. When every owner's vector has that second entry, reap removes the record, like any tombstone.

// closeLater notes the ballot of a deleted key, so that the next call of closeTerms closes that ballot's term (step 1 above).
func (s *strict) closeLater(deleted causal.Object) { s.toClose = s.toClose.Join(deleted.ToForget()) }

// closeTerms closes the terms of the deleted keys that reap had to keep (step 1 above). After that, the next write to any key
// of such a term needs a campaign. So a vnode closes terms at most closingsPerWindow times in each window.
func (s *strict) closeTerms(window time.Duration) {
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

// noteMergedTerms records up to which term the vnode has merged every state (step 2 above). The vnode must not lack data.
func (s *strict) noteMergedTerms(role Role, life uint64) {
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
			case other.Life != life || other.OwnersChanged != owners || !other.IsComplete:
				closed = 0
			default:
				closed = min(closed, causal.BallotsOf(other.Seen, class).Promised)
			}
		}
		s.history.RaiseSeen(causal.Ballots{Accepted: closed}.Vector(class))
	}
}
