package strict_test

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// stepForgetting stands in for vnode/strict_forget.go and for tombstoneGC.reapKey.
func (r *run) stepForgetting(s *state, emit emit) {
	if r.closers|r.reapers == 0 {
		return
	}
	for m := range members {
		v := &s.m[m]
		if v.mem.incomplete || !r.role(s, m).IsOwner || !r.admits(s, m, m, v.view, replica.Reap{}) {
			continue
		}
		object, seen := r.objects.at(v.mem.object), r.seens.at(v.mem.seen)
		ballots := object.Ballots()
		// The key may have a value: the deletion of any other key closes terms too.
		if last := max(ballots.Accepted, ballots.Promised); s.left.closings > 0 && r.closers.has(m) && last > seen.Promised {
			emit(label{text: "$1 closes the term of its register", who: m}, func(n *state) {
				spend(&n.left.closings)
				r.raiseSeen(&n.m[m].mem, causal.Ballots{Promised: register.TermEnd(last)})
			})
		}
		if !r.reapers.has(m) {
			continue
		}
		closed, merged := r.seenByAll(s, m)
		if closed > seen.Accepted {
			emit(label{text: "$1 notes that it has merged the closed terms", who: m}, func(n *state) {
				r.raiseSeen(&n.m[m].mem, causal.Ballots{Accepted: closed})
			})
		}
		if merged == 0 || v.mem.object == 0 || object.Live() {
			continue
		}
		if !r.keeps(promiseKeepsRecord) {
			object.Context = causal.Ballots{Accepted: ballots.Accepted}.Vector(r.n)
		}
		if object.Forgettable(causal.Ballots{Accepted: merged}.Vector(r.n)) {
			emit(label{text: "$1 removes its record", who: m}, func(n *state) { n.m[m].mem.object = 0 })
		}
	}
}

// seenByAll returns the ballots up to which member m knows that all owners have closed the terms, and have merged them.
func (r *run) seenByAll(s *state, m uint8) (closed, merged causal.Ballot) {
	v := &s.m[m]
	own := r.seens.at(v.mem.seen)
	closed, merged = own.Promised, own.Accepted
	for other := range members {
		if other == m || !r.agreed[v.view].owners.has(other) {
			continue
		}
		p := r.peers.at(v.peers[other])
		if r.keeps(allOwnersClose) {
			if closed = min(closed, r.seens.at(p.seen).Promised); !p.isCurrent {
				closed = 0
			}
		}
		if r.keeps(allOwnersMerge) {
			merged = min(merged, r.seens.at(p.seen).Accepted)
		}
	}
	return closed, merged
}

// outdatePeers notes that a vnode's incarnation or the owners have changed since its last exchanges.
func (r *run) outdatePeers(v *member) {
	for i, p := range v.peers {
		v.peers[i] = r.peers.add(peer{seen: r.peers.at(p).seen})
	}
}
