package moves_test

import "github.com/ringd/ringd/replica"

// stepMembers lets a member learn of a decision, sync, fail, or drop its leftovers.
func (r *run) stepMembers(s *state, emit emit) {
	for m := range members {
		v := &s.m[m]
		if v.view+1 < s.n {
			emit("%[1]s learns of entry %[2]d", m, v.view+1, func(n *state) { n.m[m].view++ })
		}
		if r.lazy.has(m) && (!v.synced() || v.taken != 0) {
			emit("%[1]s syncs", m, 0, func(n *state) { n.sync(m) })
		}
		if s.crashes > 0 && r.crash.has(m) {
			emit(stepCrash, m, 0, func(n *state) { n.crashes--; r.restart(n, m) })
		}
		if s.wipes > 0 && r.wipe.has(m) {
			emit(stepWipe, m, 0, func(n *state) { n.wipes--; r.restart(n, m); r.lose(n, m) })
		}
		status, role := r.slot(s, m)
		if s.wipes > 0 && r.damage.has(m) && role.Gets && !role.Rebuilds() && !hasTaken(status, role.Move.Number) && v.mem.object != (object{}) {
			emit(stepDamage, m, 0, func(n *state) {
				v := &n.m[m]
				v.mem.object, v.mem.seen = object{}, 0
				v.incarnation++
				n.wipes--
			})
		}
		if r.drops {
			r.stepDrop(s, m, emit)
		}
	}
}

// stepDrop lets a member drop its leftovers, once the slot's owner is complete and can be compared with it.
func (r *run) stepDrop(s *state, m uint8, emit emit) {
	e := r.at(s, m)
	status, role := r.slot(s, m)
	left := status.Leftovers(role, s.m[m].mem.object != object{})
	if !left.Any || r.at(s, e.owner).epoch != e.epoch || !r.admit(s, e.owner, compares, m) || s.m[e.owner].mem.incomplete {
		return
	}
	if c, ok := status.DropLeftovers(role, replica.DropLeftovers{Fence: left.Fence}); ok {
		emit(stepDrop, m, 0, func(n *state) { r.change(n, m, c) })
	}
}

// restart starts a member again with what it had synced.
func (r *run) restart(s *state, m uint8) {
	v := &s.m[m]
	v.mem, v.taken, v.sources, v.informed = v.dur, 0, 0, 0
	v.incarnation++
	for w := range s.w {
		s.w[w].over = s.w[w].over || (s.w[w].epoch > 0 && s.w[w].by == m)
	}
	if !r.fenceDurable {
		r.liftFence(s, m)
		v.dur = v.mem
	}
	if !r.epochDurable && others.has(m) && v.view > 0 {
		v.view--
	}
	// The move fails if its old owner restarts, or if the restart loses an answer. It is then begun again.
	if o := &s.op; o.phase != idle && (r.moves[o.number].from == m || (o.arrived && r.receiver(o.message) == m)) {
		*o = op{}
	}
}
