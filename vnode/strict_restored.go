package vnode

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// skipForgottenTerms closes the Paxos terms that this vnode may have known before it was put back
// from a snapshot. An owner with a later snapshot may still have states of those terms, and may come
// back late. Each new state of a strict key then has a higher ballot than these, and than the fencing
// tokens that clients got from them. isStrict has the classes whose terms it closes.
//
// A vnode that has lost data gets its terms back from the other owners, so it only skips where it has none.
func (p *partition) skipForgottenTerms(isStrict map[int]bool) {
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

// skipTermsOfNewClasses skips the forgotten terms of the classes that have got their first strict bucket
// type. The snapshot may be older than such a type, whose tokens clients still hold.
func (x *Executor) skipTermsOfNewClasses(wasStrict map[int]bool) {
	if !x.config.MayBeRestored || x.stopped {
		return
	}
	isNew := x.strictClasses()
	maps.DeleteFunc(isNew, func(class int, _ bool) bool { return wasStrict[class] })
	for id := range x.ids() {
		if p := x.partitions[id]; p != nil && len(isNew) > 0 {
			p.skipForgottenTerms(isNew)
		}
	}
}

// strictClasses returns the set of the classes that have a strict bucket type.
func (x *Executor) strictClasses() map[int]bool {
	classes := make(map[int]bool)
	for _, t := range x.view.Types {
		if t.IsStrict {
			classes[t.Class] = true
		}
	}
	return classes
}
