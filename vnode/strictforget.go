package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/register"
)

// The record of a deleted strict key can go once seen stands in for it. That takes three steps:
//
//  1. An owner *closes* the record's term: it promises, for all strict keys of the class, to accept nothing up to the
//     end of that term. The promise is an entry of seen, so exchanges spread it to the other owners.
//  2. A vnode that was compared with every owner after that owner had closed the term has merged all states of the term.
//     It notes that in another entry of seen. From then on it ignores such states of keys that have no value here.
//  3. When the seen of every owner has that entry, reap removes the record, like any tombstone.

// closeTerms is step 1. The next write to a key whose term was closed needs a campaign. So a vnode closes terms at most
// closingsPerWindow times in Installed.OnceWindow.
func (p *partition) closeTerms() {
	if p.view.Now.Before(p.closeTermsAt) {
		return
	}
	for class := 1; class <= p.view.Classes().Count(); class++ {
		ballot := causal.BallotsOf(p.toClose, class).Accepted
		if ballot != 0 && p.history.RaiseSeen(causal.Ballots{Promised: register.TermEnd(ballot)}.Vector(class)) {
			p.closeTermsAt = p.view.Now.Add(p.x.config.OnceWindow / closingsPerWindow)
		}
	}
	p.toClose = nil
}

// noteMergedTerms is step 2.
func (p *partition) noteMergedTerms() {
	role := p.role()
	if p.incomplete || !role.IsOwner {
		return
	}
	owners := p.view.Ring.OwnersChanged(p.id)
	for class := 1; class <= p.view.Classes().Count(); class++ {
		if !p.view.Classes().Holds(role.Slot, class) {
			continue
		}
		closed := causal.BallotsOf(p.history.Seen(), class).Promised
		for _, id := range p.view.OwnersOf(p.id, class) {
			other := p.history.Peer(id)
			switch {
			case id == p.view.Self:
			case other.Life != p.life || other.OwnersChanged != owners || !other.IsComplete:
				closed = 0
			default:
				closed = min(closed, causal.BallotsOf(other.Seen, class).Promised)
			}
		}
		p.history.RaiseSeen(causal.Ballots{Accepted: closed}.Vector(class))
	}
}

// strictOwners returns the highest n among the strict bucket types that this member's slot holds, or 0 if it holds none.
func (p *partition) strictOwners() int {
	role, most := p.role(), 0
	for _, t := range p.view.Types {
		if n := len(p.view.OwnersOf(p.id, t.Class)); t.IsStrict && role.IsOwner && n > role.Slot {
			most = max(most, n)
		}
	}
	return most
}
