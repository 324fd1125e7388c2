package joint_test

// sourcesOfRebuild is the number of sessions that fill a rebuilt or added slot, with three or four
// owners. So many owners include one of every majority.
const sourcesOfRebuild = 2

// transfer is a copy of a record from anti-entropy.
type transfer struct {
	isInFlight bool
	key, to    uint8
	state      register
	promised   ballot
}

// stepCopies sends and delivers single records. Their sessions may have begun long ago, so no hold
// stops them.
func (r *run) stepCopies(s *state, emit emit) {
	if t := &s.late; t.isInFlight {
		l := label{text: "the copy of $key reaches $who", who: s.partitions[t.key].vnodes[t.to].member, key: t.key, isOptional: true}
		emit(l, func(n *state) { r.deliver(n) })
	}
	if s.left.copies+s.left.lateCopies == 0 || s.late.isInFlight {
		return
	}
	for k := range r.keys().all() {
		part := &s.partitions[k]
		for from := range part.slots.all() {
			for to := range part.slots.all() {
				source, target := &part.vnodes[from], part.vnodes[to]
				target.merge(source.register, source.promised)
				if target == part.vnodes[to] {
					continue
				}
				t := transfer{true, k, to, source.register, source.promised}
				l := label{who: source.member, other: target.member, key: k, isOptional: true}
				if s.left.copies > 0 {
					emit(l.with("$who copies $key to $other"), func(n *state) {
						n.left.copies--
						n.late = t
						r.deliver(n)
					})
				}
				if s.left.lateCopies > 0 {
					emit(l.with("$who sends a copy of $key to $other"), func(n *state) {
						n.left.lateCopies--
						n.late = t
					})
				}
			}
		}
	}
}

func (r *run) deliver(s *state) {
	r.receive(&s.partitions[s.late.key].vnodes[s.late.to], s.late.state, s.late.promised)
	s.late = transfer{}
}

// receive merges a record from anti-entropy.
func (r *run) receive(v *vnode, copied register, promised ballot) {
	marks := v.marks
	v.merge(copied, promised)
	if v.marks != marks && r.keeps(copiedMarksAreReported) {
		v.watch.remember()
	}
}

// mayBeginSession reports whether the owners of two slots answer the start of a session.
func (r *run) mayBeginSession(s *state, k, a, b uint8) bool {
	isHeld := r.holds(s, k, a)|r.holds(s, k, b) != 0
	return s.isUp(k, a) && s.isUp(k, b) && (!isHeld || !r.keeps(sessionsWait))
}

// pull gives one vnode of a session all that the other has.
func (r *run) pull(s *state, k, to, from uint8) {
	target, source := &s.partitions[k].vnodes[to], &s.partitions[k].vnodes[from]
	if target.content == deleted && source.content == deleted && source.merged > target.latest().ballot {
		target.writes = source.writes // only the checks tell such deletions apart
	}
	copied := source.register
	if target.content != deleted {
		copied = source.latest()
	}
	r.receive(target, copied, source.promised)
	target.merged = max(target.merged, source.merged)
}

// stepCatchingUp runs the sessions of incomplete vnodes.
func (r *run) stepCatchingUp(s *state, emit emit) {
	for k := range r.keys().all() {
		part := &s.partitions[k]
		for to := range part.slots.all() {
			v := &part.vnodes[to]
			if v.isComplete() {
				continue
			}
			for from := range (part.slots &^ v.sources &^ of(to)).all() {
				if part.vnodes[from].isComplete() && r.mayBeginSession(s, k, to, from) {
					l := label{text: "$who gets $key from $other in a session", who: v.member, other: part.vnodes[from].member, key: k}
					emit(l, func(n *state) { r.catchUp(n, k, to, from) })
				}
			}
		}
	}
}

func (r *run) catchUp(s *state, k, to, from uint8) {
	v := &s.partitions[k].vnodes[to]
	r.pull(s, k, to, from)
	v.sources |= of(from)
	v.sourcesLeft--
	if v.isComplete() {
		v.sources = 0
	}
	// The source now ignores the offers of the coordinator's earlier process. If the ring has
	// changed, it ignores all offers that were made in the old one.
	for w, write := range r.joints {
		j := &s.joints[w]
		isOfEarlierProcess := j.phase == jointLost && write.slot == to && r.keeps(sessionEndsEarlierOffers)
		isOfOldRing := (to == slotD || r.loss == removed && v.member == memberN) && r.keeps(oldRingIsRefused)
		for i := range j.offers {
			o := &j.offers[i]
			for side := range bothSides.all() {
				if write.slotOf(side) == from && (isOfEarlierProcess || isOfOldRing && o.oldRing.has(k)) {
					o.outdated[side] |= of(k)
				}
			}
		}
	}
}

// stepRing moves slots to N, and adds the fourth slot.
func (r *run) stepRing(s *state, emit emit) {
	for k := range r.keys().all() {
		part := &s.partitions[k]
		for slot := range r.movers.all() {
			if v := &part.vnodes[slot]; s.left.moves > 0 && v.member != memberN && r.serves(s, k, slot, fencesWait) {
				l := label{text: "$who's slot of $key moves to N", who: v.member, key: k, isOptional: true}
				emit(l, func(n *state) { r.move(n, k, slot) })
			}
		}
		if s.left.newSlots > 0 && part.slots == threeSlots && s.isComplete() {
			emit(label{text: "D gets a fourth slot of $key", key: k, isOptional: true}, func(n *state) {
				n.left.newSlots--
				n.partitions[k].slots |= of(slotD)
				n.partitions[k].vnodes[slotD] = vnode{member: slotD, sourcesLeft: sourcesOfRebuild}
				r.changeRing(n, k)
			})
		}
	}
}

// move takes the fence and the last session in one step. The old owner answers nothing in between.
func (r *run) move(s *state, k, slot uint8) {
	s.left.moves--
	v := &s.partitions[k].vnodes[slot]
	v.member = memberN
	v.hasVoted = false
	v.hasProposed = false
	v.watch.interrupt()
	r.orphanPlains(s, k, slot)
}

// changeRing ends the messages of key k other than offers, since owners refuse those of an old
// ring. Package strict shows that this is enough for plain writes.
func (r *run) changeRing(s *state, k uint8) {
	for i, write := range r.plains {
		if write.key == k && s.plains[i].phase != plainWaits {
			s.plains[i] = plain{phase: plainEnded}
		}
	}
	if s.late.key == k {
		s.late = transfer{}
	}
	for w := range r.joints {
		j := &s.joints[w]
		if j.phase == jointHolds && r.keeps(offerKeepsItsRing) {
			j.offers[0].oldRing |= of(k)
		}
		for i := range j.made {
			j.offers[i].oldRing |= of(k)
		}
	}
}

// stepForgetting closes terms, merges them, and removes the records of deleted keys. It does so
// for the first key, and the scenario's reaper is the first owner that merges.
func (r *run) stepForgetting(s *state, emit emit) {
	if r.closings == 0 && r.first != forgottenKey {
		return
	}
	const k = 0
	part := &s.partitions[k]
	reaper := &part.vnodes[r.reaper]
	// The deletion of any other key of the partition closes terms too.
	if last := max(reaper.ballot, reaper.promised).termEnd(); s.left.closings > 0 && last > part.closed {
		emit(label{text: "the owners of $key close the term of $who", who: reaper.member, isOptional: true}, func(n *state) {
			n.left.closings--
			n.partitions[k].closed = last
			n.partitions[k].unmerged = part.slots &^ of(r.reaper)
		})
	}
	for slot := range part.slots.all() {
		v := &part.vnodes[slot]
		l := label{who: v.member, other: reaper.member, isOptional: true}
		if (part.unmerged.has(slot) || v.merged < reaper.merged) && r.mayBeginSession(s, k, slot, r.reaper) {
			emit(l.with("$who and $other have a session for $key"), func(n *state) { r.compare(n, k, slot) })
		}
		if v.content == deleted && v.ballot != 0 && max(v.ballot, v.promised) <= v.merged {
			emit(l.with("$who forgets $key"), func(n *state) {
				n.partitions[k].vnodes[slot] = vnode{register: register{writes: v.writes}, merged: v.merged, member: v.member}
			})
		}
	}
}

// compare runs a session between the reaper and another owner.
func (r *run) compare(s *state, k, slot uint8) {
	part := &s.partitions[k]
	r.pull(s, k, r.reaper, slot)
	r.pull(s, k, slot, r.reaper)
	part.unmerged &^= of(slot)
	if part.unmerged == 0 {
		part.vnodes[r.reaper].merged = part.closed
	}
}
