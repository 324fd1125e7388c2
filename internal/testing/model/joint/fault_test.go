package joint_test

// loss is a way in which an owner loses data.
type loss uint8

const (
	// emptied is a member that restarts with a new disk.
	emptied loss = iota
	// removed is a member that leaves the ring. N rebuilds its slots from the other owners.
	removed
	// corruptJoint is a member that finds a corrupt pending or decided record at a restart. Its
	// vnodes keep their keys, but are incomplete.
	corruptJoint
	// corruptKey is a vnode that finds the record of its key corrupt. Its member runs on.
	corruptKey
)

func (r *run) stepFaults(s *state, emit emit) {
	for m := range r.faulty.all() {
		l := label{who: m, isOptional: true}
		if s.left.crashes > 0 {
			emit(l.with("$who crashes and restarts"), func(n *state) {
				n.left.crashes--
				r.restart(n, m)
			})
		}
		isDue := !r.losesLate || s.joints[0].phase == jointDecided
		if s.left.losses > 0 && isDue && (r.hasDoubleFaults || s.isComplete()) {
			r.stepLoss(s, l, emit)
		}
	}
	for m := range r.stoppers.all() {
		if s.down == 0 {
			emit(label{text: "$who stops for good", who: m, isOptional: true}, func(n *state) { r.stop(n, m) })
		}
	}
}

// isComplete reports whether all vnodes are complete.
func (s *state) isComplete() bool {
	for k := range s.partitions {
		for slot := range s.partitions[k].vnodes {
			if !s.partitions[k].vnodes[slot].isComplete() {
				return false
			}
		}
	}
	return true
}

// restart ends what member m has only in memory. Its records hold their keys again.
func (r *run) restart(s *state, m uint8) {
	r.forVnodes(s, m, func(k, slot uint8) {
		v := &s.partitions[k].vnodes[slot]
		v.hasProposed = false
		v.watch.interrupt()
		r.orphanPlains(s, k, slot)
	})
	r.forVisits(s, m, func(v *visit, keys set) {
		switch {
		case !v.isDecided || !r.keeps(decidedRecordIsDurable):
			*v = visit{}
		default:
			v.held = keys
			v.isCopy = r.keeps(replayCastsNoVote)
		}
	})
	for w, write := range r.joints {
		switch j := &s.joints[w]; {
		case j.member != m:
		case j.phase == jointHolds:
			*j = joint{}
		case j.phase == jointPending && !r.keeps(pendingRecordIsDurable):
			j.lose()
		case j.phase == jointPending:
			r.beginRecovery(j, uint8(w))
		case j.own.isDecided:
			j.own.held = write.keys
			j.own.isCopy = j.own.isCopy || r.keeps(replayCastsNoVote)
		}
	}
}

// lose ends the coordinator's work without a decision. Its offers may still arrive.
func (j *joint) lose() {
	j.endOwn()
	j.round = round{}
	j.phase = jointLost
}

// forVnodes calls f for each slot that member m owns.
func (r *run) forVnodes(s *state, m uint8, f func(k, slot uint8)) {
	for k := range r.keys().all() {
		for slot := range s.partitions[k].slots.all() {
			if s.partitions[k].vnodes[slot].member == m {
				f(k, slot)
			}
		}
	}
}

// forVisits calls f for each offer to member m, with the offer's keys.
func (r *run) forVisits(s *state, m uint8, f func(v *visit, keys set)) {
	for w, write := range r.joints {
		for i := range s.joints[w].made {
			o := &s.joints[w].offers[i]
			for side, to := range o.to {
				if to == m {
					f(&o.visits[side], write.keys)
				}
			}
		}
	}
}

func (r *run) orphanPlains(s *state, k, slot uint8) {
	for i, write := range r.plains {
		if write.key == k && write.slot == slot {
			s.plains[i].orphan()
		}
	}
}

func (r *run) stepLoss(s *state, l label, emit emit) {
	m := l.who
	if r.loss != corruptKey {
		text := [...]string{emptied: "$who gets a new disk", removed: "$who is removed", corruptJoint: "$who loses its joint records"}
		emit(l.with(text[r.loss]), func(n *state) { r.loseMember(n, m) })
		return
	}
	r.forVnodes(s, m, func(k, slot uint8) {
		l.key = k
		emit(l.with("$who finds $key corrupt"), func(n *state) {
			n.left.losses--
			r.orphanPlains(n, k, slot)
			r.loseVnode(n, k, slot)
		})
	})
}

func (r *run) loseMember(s *state, m uint8) {
	s.left.losses--
	r.restart(s, m)
	r.forVisits(s, m, func(v *visit, _ set) { *v = visit{} })
	for w := range r.joints {
		if j := &s.joints[w]; j.member == m && j.made > 0 {
			j.lose()
		}
	}
	r.forVnodes(s, m, func(k, slot uint8) { r.loseVnode(s, k, slot) })
}

func (r *run) loseVnode(s *state, k, slot uint8) {
	part := &s.partitions[k]
	v := &part.vnodes[slot]
	if r.loss == corruptJoint && !r.keeps(corruptRecordIsALoss) {
		return
	}
	if r.loss != corruptJoint {
		*v = vnode{member: v.member, watch: v.watch}
	}
	v.sources = 0
	v.sourcesLeft = uint8(part.slots.size() - 1)
	if r.loss == removed {
		v.member = memberN
		v.sourcesLeft = sourcesOfRebuild
		r.changeRing(s, k)
	}
}

// stop takes member m down for good. All messages in flight are lost, and no further faults or
// writes follow. So the others have nothing but their records to go on with.
func (r *run) stop(s *state, m uint8) {
	r.restart(s, m)
	s.down = of(m)
	s.left = budget{}
	s.late = transfer{}
	for i := range r.plains {
		s.plains[i] = plain{phase: plainEnded}
	}
	for w := range r.joints {
		j := &s.joints[w]
		for i := range j.made {
			j.offers[i].outdated = [2]set{bothKeys, bothKeys}
			j.offers[i].accepted = 0
			j.offers[i].refused = 0
		}
		if j.phase == jointPending {
			r.beginRecovery(j, uint8(w))
		}
	}
}
