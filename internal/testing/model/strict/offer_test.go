package strict_test

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// proposeOrOffer decides about a write. In most scenarios the key has a value from the start, and shared terms would only
// multiply the states.
func (r *run) proposeOrOffer(o register.Owner, p register.Proposer, shared register.SharedTerm, m replica.Propose) (register.Decision, register.SharedTerm) {
	if !r.isNew && !r.isShared {
		return o.Propose(p, m), shared
	}
	if !r.keeps(sharedTermForOneIncarnation) && shared.IsWon {
		shared.Campaign.Incarnation = p.Incarnation
	}
	d, shared := o.ProposeOrOffer(p, shared, m)
	if b := d.Register.Ballots(); !r.keeps(offerHasItsOwnBallot) && m.Won.Ballot != 0 && !o.Object.HasVote() && b.Accepted == m.Won.Ballot+2 {
		b.Accepted--
		d.Register.Context, d.Register.Siblings[0].Dot = b.Vector(r.n), b.Accepted.Dot(r.n)
	}
	return d, shared
}

// stepSharing has the first owner win a shared term with the first write of another key.
func (r *run) stepSharing(s *state, emit emit) {
	if s.left.sharings == 0 || !r.isNew && !r.isShared {
		return
	}
	for m := range members {
		v := &s.m[m]
		if role := r.role(s, m); !role.IsOwner || role.Slot != 0 || !r.serves(s, m, v.view, replica.Propose{}) {
			continue
		}
		otherKey := register.Owner{Known: r.known(vnodeRecord{seen: v.mem.seen}), Class: r.n, Owners: r.ownersForOffers(v.view)}
		write := replica.Propose{Write: replica.Write{Request: causal.RequestID{1}}}
		d, shared := otherKey.ProposeOrOffer(register.Proposer{Incarnation: uint64(r.incarnationOf(s, m))}, r.sharedTerms.at(v.shared), write)
		if shared.IsWon || !register.IsShared(d.Campaign) {
			continue
		}
		shared.IsWon = true
		for other := range members {
			isOwner := other != m && r.agreed[v.view].owners.has(other) && s.m[other].view >= v.view
			if !isOwner || !r.serves(s, other, v.view, replica.Prepare{}) || r.seens.at(s.m[other].mem.seen).Promised > d.Campaign {
				continue
			}
			emit(label{text: "$1 wins a shared term with $2", who: m, other: other}, func(n *state) {
				spend(&n.left.sharings)
				n.m[m].shared = r.sharedTerms.add(shared)
				for _, who := range [...]uint8{m, other} {
					if who == other && !r.keeps(majorityKnowsSharedTerm) {
						break
					}
					r.raiseSeen(&n.m[who].mem, causal.Ballots{Promised: d.Closed})
					r.sync(n, who)
				}
			})
		}
	}
}

// withdrawOffer stands in for strict.withdrawOffers.
func (r *run) withdrawOffer(v *member) {
	if register.IsShared(r.ballots.at(v.campaign)) && r.keeps(comparisonWithdrawsOffers) {
		v.campaign = 0
	}
}

// ownersForOffers returns the number of owners by which a vnode decides whether it may offer a state.
func (r *run) ownersForOffers(view uint8) int {
	if !r.keeps(offersEndWithFourOwners) {
		return r.n
	}
	return r.owners(view)
}
