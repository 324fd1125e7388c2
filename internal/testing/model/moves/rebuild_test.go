package moves_test

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// stepRebuild lets an owner that lacks its slot's data get it from the other owners, and propose the end of a
// rebuild.
func (r *run) stepRebuild(s *state, emit emit) {
	for m := range members {
		e, v := r.at(s, m), &s.m[m].mem
		if !(e.owners &^ others).has(m) {
			continue
		}
		status, role := r.slot(s, m)
		rebuild := role.Rebuilds()
		if rebuild || r.restores {
			if c, ok := status.TakeSlot(role, idOf[m], replica.TakeSlot{Move: role.Arrival}); ok && c != (vnode.SlotChange{Next: *status}) {
				emit("%[1]s takes the slot without its data", m, 0, func(n *state) { r.change(n, m, c) })
			}
		}
		if rebuild && r.admit(s, m, reads, m) && s.m[m].synced() && !s.proposed.has(e.move) {
			emit("%[1]s proposes rebuild %[2]d", m, e.move, func(n *state) { n.proposed |= of(e.move) })
		}
		for from := range members {
			ok, _ := r.epoch(s, from, e.epoch)
			if !ok || from == m || !e.owners.has(from) || !r.admit(s, from, compares, m) || s.m[from].mem.incomplete {
				continue
			}
			if rebuild && !s.m[m].informed.has(from) && r.admit(s, m, replica.OldRingRefused{}, m) {
				emit("%[1]s answers the new owner with ring %[2]d", from, e.epoch, func(n *state) { n.m[m].informed |= of(from) })
			}
			if v.incomplete && !s.m[m].sources.has(from) && r.admit(s, m, compares, m) && s.m[m].synced() && s.m[from].synced() {
				emit("the new owner is compared with %[1]s", from, 0, func(n *state) { r.restore(n, m, from) })
			}
		}
	}
}

// restore runs a whole exchange between the incomplete owner m and another owner.
func (r *run) restore(s *state, m, from uint8) {
	a, b := s.m[m].mem, s.m[from].mem
	lacks := lacking[a.object.index()][a.seen][b.object.index()][b.seen]
	if lacks[0] {
		s.receive(m, vouched[b.object.index()][b.seen][a.object.index()])
	}
	if lacks[1] {
		s.receive(from, vouched[a.object.index()][a.seen][b.object.index()])
	}
	s.m[m].mem.seen |= b.seen
	s.m[from].mem.seen |= a.seen
	s.sync(from)
	s.m[m].sources |= of(from)
	if r.isEnough(s, m, s.m[m].sources) || !r.sources {
		s.m[m].mem.incomplete = false
	}
}
