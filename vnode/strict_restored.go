package vnode

import (
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/register"
)

// skipForgottenTerms closes the Paxos terms that this vnode may have known before it was put back
// from a snapshot. An owner with a later snapshot may still have states of those terms, and may come
// back late. Each new state of a strict key then has a higher ballot than these, and than the fencing
// tokens that clients got from them.
//
// A vnode that has lost data gets its terms back from the other owners, so it only skips where it has none.
func (p *partition) skipForgottenTerms() {
	isStrict := make(map[int]bool)
	for _, t := range p.view.Types {
		isStrict[t.Class] = isStrict[t.Class] || t.IsStrict
	}
	for class := 1; class <= p.view.Classes().Count(); class++ {
		owners := p.view.OwnersOf(p.id, class)
		mayHaveForgotten := p.x.config.MayBeRestored || len(owners) == 1
		if !isStrict[class] || !mayHaveForgotten || !slices.Contains(owners, p.view.Self) {
			continue
		}
		proposer := register.Proposer{
			Generation: p.view.Ring.Epoch().Generation,
			Floor:      causal.Ballot(p.x.config.VersionFloor),
			Now:        p.view.TimeOfDay,
		}
		closed := causal.BallotsOf(p.history.Seen(), class).Promised
		p.strict.closeTermsUpTo(proposer.LastForgotten(closed), class)
	}
}
