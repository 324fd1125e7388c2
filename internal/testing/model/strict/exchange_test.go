package strict_test

import (
	"slices"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// exchange is a comparison of two vnodes, whose results are still to arrive. Most exchanges of the model take a single
// step. In a slow one, each object and each AddSeen arrives in a step of its own, or never.
type exchange struct {
	sides [2]side
	view  uint8
}

// side is one of the vnodes of an exchange, as it was at the beginning.
type side struct {
	member, incarnation, seen uint8
	isComplete                bool
	// lacks is the object on its way to this side, or 0.
	lacks index
	// isTold says that this side has got its AddSeen.
	isTold bool
}

func (r *run) stepExchanges(s *state, emit emit) {
	for a := range members {
		for b := a + 1; b < members; b++ {
			if s.left.exchanges == 0 && s.left.slows == 0 || !r.mayCompare(s, a, b) {
				continue
			}
			if s.left.exchanges > 0 {
				emit(label{text: "$1 and $2 are compared", who: a, other: b}, func(n *state) {
					spend(&n.left.exchanges)
					r.finish(n, r.compare(n, a, b))
				})
			}
			if free := slices.Index(s.slow[:], 0); s.left.slows > 0 && free >= 0 {
				emit(label{text: "$1 and $2 begin a slow exchange", who: a, other: b}, func(n *state) {
					spend(&n.left.slows)
					n.slow[free] = r.exchanges.add(r.compare(n, a, b))
				})
			}
		}
	}
	for place, x := range s.slow {
		if x != 0 {
			r.stepSlow(s, place, emit)
		}
	}
}

func (r *run) stepSlow(s *state, place int, emit emit) {
	x := r.exchanges.at(s.slow[place])
	for i, to := range x.sides {
		if !r.admits(s, to.member, x.sides[1-i].member, x.view, replica.Transfer{}) {
			continue
		}
		next := x
		switch {
		case to.lacks != 0:
			next.sides[i].lacks = 0
			emit(label{text: "the object of the slow exchange reaches $1", who: to.member}, func(n *state) {
				r.receive(&n.m[to.member].mem, to.lacks)
				r.sync(n, to.member)
				n.slow[place] = r.exchanges.add(next)
			})
		case !to.isTold && x.sides[1-i].lacks == 0:
			next.sides[i].isTold = true
			emit(label{text: "the AddSeen of the slow exchange reaches $1", who: to.member}, func(n *state) {
				r.addSeen(n, to, x.sides[1-i])
				if n.slow[place] = 0; !x.sides[1-i].isTold {
					n.slow[place] = r.exchanges.add(next)
				}
			})
		}
	}
}

// mayCompare reports whether two members own slots in the same ring, and their vnodes answer only with durable data.
func (r *run) mayCompare(s *state, a, b uint8) bool {
	if !r.role(s, a).IsOwner || !r.role(s, b).IsOwner || s.m[a].mem != s.m[a].dur || s.m[b].mem != s.m[b].dur {
		return false
	}
	if r.pairs != 0 && r.pairs&of(a, b) == 0 {
		return false
	}
	view := max(s.m[a].view, s.m[b].view)
	return r.admits(s, a, a, view, replica.Status{}) && r.admits(s, b, a, view, replica.Status{}) ||
		r.admits(s, a, b, view, replica.Status{}) && r.admits(s, b, b, view, replica.Status{})
}

// compare begins an exchange.
func (r *run) compare(s *state, a, b uint8) exchange {
	both := [2]vnodeRecord{s.m[a].mem.holding(), s.m[b].mem.holding()}
	lacks := r.compared.get(both, func() (lacks [2]index) {
		k := [2]causal.Known{r.known(both[0]), r.known(both[1])}
		if k[0].Object.Forgettable(k[0].Seen) && k[1].Object.Forgettable(k[1].Seen) {
			return lacks // neither hash tree has the key
		}
		toA, toB := handoff.Compare(handoff.Side(k[0]), handoff.Side(k[1]))
		for i, isSent := range [2]bool{toA, toB} {
			if from := k[1-i]; isSent {
				lacks[i] = r.objects.add(from.Object.Vouch(from.Seen, k[i].Object))
			}
		}
		return lacks
	})
	x := exchange{view: max(s.m[a].view, s.m[b].view)}
	for i, m := range [2]uint8{a, b} {
		r.withdrawOffer(&s.m[m])
		x.sides[i] = side{member: m, incarnation: s.m[m].incarnation, seen: s.m[m].mem.seen, isComplete: !s.m[m].mem.incomplete, lacks: lacks[i]}
	}
	return x
}

// finish takes all remaining steps of an exchange.
func (r *run) finish(s *state, x exchange) {
	for i, to := range x.sides {
		r.receive(&s.m[to.member].mem, to.lacks)
		r.addSeen(s, to, x.sides[1-i])
	}
}

// addSeen ends an exchange at one side, as partition.addSeen does.
func (r *run) addSeen(s *state, to, from side) {
	v := &s.m[to.member]
	if v.incarnation == to.incarnation {
		r.raiseSeen(&v.mem, r.seens.at(from.seen))
		if r.reapers.has(to.member) && from.seen != 0 {
			v.peers[from.member] = r.peers.add(peer{from.seen, from.isComplete})
		}
		if v.mem.incomplete {
			v.compared |= of(from.member)
			if from.isComplete {
				v.sources |= of(from.member)
			}
			r.completeIfPossible(v, r.role(s, to.member))
		}
	}
	r.sync(s, to.member)
}

// completeIfPossible stands in for the method of that name in package vnode.
func (r *run) completeIfPossible(v *member, role *vnode.Role) {
	others := r.agreed[v.view].owners &^ of(memberOf(role.Self))
	needed := replica.SourcesNeeded(r.owners(v.view))
	if !r.keeps(enoughSources) {
		needed--
	}
	hasAllVoters := others&^v.compared == 0 || role.Rebuilds() || !r.keeps(allVotersAreCompared)
	if (v.sources&others).size() >= needed && hasAllVoters {
		v.mem.incomplete, v.compared, v.sources = false, 0, 0
	}
}

func (r *run) raiseSeen(d *disk, b causal.Ballots) {
	have := r.seens.at(d.seen)
	if b.Accepted > have.Accepted || b.Promised > have.Promised {
		d.seen = r.seens.add(causal.Ballots{Accepted: max(have.Accepted, b.Accepted), Promised: max(have.Promised, b.Promised)})
	}
}
