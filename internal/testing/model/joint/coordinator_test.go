package joint_test

// jointWrite describes a joint write of one transaction. Its index is its number among all writes.
type jointWrite struct {
	// slot is that of the coordinator.
	slot uint8
	keys set
	// conditions has the keys that the transaction only checks, and deletes has those that it deletes.
	conditions, deletes set
	// isRetry says that this is a further attempt of the first joint write's exactly-once request.
	isRetry bool
}

// slotOf returns the slot of side 0 or 1.
func (w jointWrite) slotOf(side uint8) uint8 { return (w.slot + 1 + side) % slotD }

type jointPhase uint8

const (
	jointWaits jointPhase = iota
	jointHolds
	jointPending
	// jointDecided lasts after the decided record has been deleted.
	jointDecided
	// jointLost is the phase in which the coordinator has lost its pending record.
	jointLost
)

// joint is the progress of a joint write.
type joint struct {
	phase  jointPhase
	member uint8
	// offers has the first offer, and those of recoveries. Made says how many there are.
	offers [offersMax]offer
	made   uint8
	round  round
	// own is the coordinator's work at its keys, and decision is what its decided record holds.
	own      visit
	decision decision
	// isReplay says that the retry has found its first attempt, and only confirms it.
	isReplay bool
	// isStale and isLocked say what was wrong with the states on which the transaction was
	// executed. Only the checks read them.
	isStale, isLocked bool
}

func (j *joint) last() *offer { return &j.offers[j.made-1] }

// decision is a coordinator's decided record. An abort has no states.
type decision struct {
	states   [keys]register
	promises [keys]ballot
}

func (r *run) stepCoordinator(s *state, w uint8, emit emit) {
	switch j := &s.joints[w]; {
	case j.phase <= jointHolds:
		r.stepHolding(s, w, emit)
	case s.down.has(j.member):
	case j.phase == jointPending:
		r.stepAnswers(s, w, emit)
		r.stepRecovery(s, w, emit)
	case j.own.held != 0:
		for k := range j.own.held.all() {
			emit(label{text: "$who stores its decision at $key", who: j.member, key: k}, func(n *state) { r.storeOwn(n, w, k) })
		}
	case j.own.isDecided:
		emit(label{text: "$who deletes its decided record", who: j.member}, func(n *state) { n.joints[w].endOwn() })
	}
}

// stepHolding has the coordinator hold its next key.
func (r *run) stepHolding(s *state, w uint8, emit emit) {
	write, j := r.joints[w], &s.joints[w]
	k := (write.keys &^ j.own.held).first()
	member := s.partitions[k].vnodes[write.slot].member
	if j.phase == jointHolds {
		emit(label{text: "$who gives up before its pending record", who: j.member}, func(n *state) { n.joints[w] = joint{} })
	}
	if s.down != 0 || !r.mayHold(s, w, k, member) {
		return
	}
	if r.hasExecutors {
		emit(label{text: "$who holds $key for $write", who: member, key: k, write: w, isOptional: true}, func(n *state) { r.holdOwn(n, w, k) })
		return
	}
	for other := range write.keys.all() {
		if !r.mayHold(s, w, other, member) {
			return
		}
	}
	emit(label{text: "$who offers $write", who: member, write: w, isOptional: true}, func(n *state) {
		for k := range write.keys.all() {
			r.holdOwn(n, w, k)
		}
	})
}

func (r *run) mayHold(s *state, w, k, member uint8) bool {
	write, j, part := r.joints[w], &s.joints[w], &s.partitions[k]
	v := &part.vnodes[write.slot]
	switch {
	case v.member != member || j.phase == jointHolds && j.member != member:
		return false
	case part.slots != threeSlots && r.keeps(beginsWithThreeOwners):
		return false
	case v.content == intent && r.keeps(intentsAreNotJoined):
		return false
	}
	return r.serves(s, k, write.slot, coordinatorsWait)
}

// holdOwn holds key k, and takes its state. With the last key, the coordinator makes its offer.
func (r *run) holdOwn(s *state, w, k uint8) {
	write, j, part := r.joints[w], &s.joints[w], &s.partitions[k]
	v := &part.vnodes[write.slot]
	j.phase = jointHolds
	j.member = v.member
	j.own.held |= of(k)
	j.isStale = j.isStale || !v.writes.covers(s.shown[k])
	j.isLocked = j.isLocked || v.content == intent
	b := part.promise(write.slot).nextTerm(write.slot) + 1
	if part.leads(write.slot) {
		b = v.ballot + 1
	}
	r.build(&j.offers[0], w, k, v.latest(), b)
	if j.own.held == write.keys {
		r.execute(s, w)
	}
}

// build adds to an offer a state of key k with ballot b, which continues from base.
func (r *run) build(o *offer, w, k uint8, base register, b ballot) {
	o.bases[k] = base.ballot
	o.states[k] = base
	o.states[k].ballot = b
	if !r.keeps(slotsHaveOwnMarks) {
		clear(o.states[k].marks[:])
	}
	o.states[k].marks[r.joints[w].slot] = b
	if base.content == deleted && base.ballot == base.ballot.termEnd() {
		o.forgotten |= of(k)
	}
}

// execute runs the transaction on the held states, syncs the pending record, and offers it.
func (r *run) execute(s *state, w uint8) {
	write, j := r.joints[w], &s.joints[w]
	o := &j.offers[0]
	primary := write.keys.first()
	j.isReplay = write.isRetry && o.states[primary].writes.has(0) && r.keeps(retryFindsAttempt)
	for k := range write.keys.all() {
		o.states[k].writes |= of(w)
		switch {
		case j.isReplay || write.conditions.has(k):
		case write.deletes.has(k):
			o.states[k].content = deleted
		default:
			o.states[k].content = value
		}
	}
	for side := range bothSides.all() {
		o.to[side] = s.partitions[primary].vnodes[write.slotOf(side)].member
	}
	if j.isReplay && !r.keeps(replayIsConfirmed) {
		r.show(s, primary, of(0))
	}
	j.phase = jointPending
	j.made = 1
	r.beginRecovery(j, w)
}

// stepAnswers has the coordinator act on the answers to its offers.
func (r *run) stepAnswers(s *state, w uint8, emit emit) {
	j := &s.joints[w]
	for i := range j.made {
		if j.offers[i].accepted != 0 && (i == j.made-1 || !r.keeps(onlyLastOfferCounts)) {
			l := label{text: "$who hears that offer $n was accepted", who: j.member, n: i + 1, isOptional: r.mayLoseOffers(s)}
			emit(l, func(n *state) { r.decide(n, w, decision{states: j.offers[i].states}, true) })
		}
	}
	refused := j.offers[0].refused
	isRefused := refused == bothSides || refused != 0 && !r.keeps(abortNeedsTwoRefusals)
	if isRefused && (j.made == 1 || !r.keeps(refusalsEndOnlyFirstOffer)) {
		emit(label{text: "$who aborts after the refusals", who: j.member, isOptional: r.mayLoseOffers(s)}, func(n *state) {
			var d decision
			for k := range r.joints[w].keys.all() {
				if r.keeps(abortPromises) {
					d.promises[k] = j.offers[0].states[k].ballot + 1
				}
			}
			r.decide(n, w, d, false)
		})
	}
}

// decide turns the pending record into a decided one, and answers the client.
func (r *run) decide(s *state, w uint8, d decision, mayVote bool) {
	write, j := r.joints[w], &s.joints[w]
	j.phase = jointDecided
	j.round = round{}
	j.decision = d
	j.own.isDecided = true
	j.own.isCopy = !mayVote
	if primary := write.keys.first(); d.states[primary].writes.has(w) {
		r.show(s, primary, of(w))
	} else {
		s.aborted |= of(w)
	}
	for i := range j.made {
		j.offers[i].accepted = 0
		j.offers[i].refused = 0
	}
	if !r.hasExecutors {
		for k := range j.own.held.all() {
			r.storeOwn(s, w, k)
		}
	}
}

func (r *run) storeOwn(s *state, w, k uint8) {
	j, slot := &s.joints[w], r.joints[w].slot
	v := &s.partitions[k].vnodes[slot]
	v.raise(j.decision.promises[k])
	if state := j.decision.states[k]; state.ballot != 0 && r.isOffered(w, k) {
		r.store(s, k, slot, state, j.own.isCopy)
		v.hasProposed = v.hasVoted && v.register == state
	}
	if r.release(s, &j.own, k) {
		j.endOwn()
	}
}

// isOffered reports whether the joint write stores a state at key k.
func (r *run) isOffered(w, k uint8) bool {
	return !r.joints[w].conditions.has(k) || r.keeps(conditionsAreOffered)
}

func (j *joint) endOwn() {
	j.own = visit{}
	j.decision = decision{}
}
