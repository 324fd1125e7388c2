package joint_test

// round is the coordinator's current round of recovery. It may send its Revokes at any time after
// the offer, because a timeout may be early.
type round struct {
	// fence has the ballot of each key's Revoke.
	fence [keys]ballot
	sides [2]answers
}

// answers has what one side has said in a round. The keys in neither answered nor lost are silent.
type answers struct {
	answered, lost set
	// lostBefore has the keys that were lost in the round before.
	lostBefore set
	// pending has the answered keys that the receiver holds as the coordinator of another write.
	pending set
	// marked is the number of the latest offer whose mark an answer has shown, or 0.
	marked   uint8
	members  [keys]uint8
	states   [keys]register
	promises [keys]ballot
}

// beginRecovery prepares the first round after an offer.
func (r *run) beginRecovery(j *joint, w uint8) {
	j.round = round{}
	for k := range r.joints[w].keys.all() {
		j.round.fence[k] = j.last().states[k].ballot.nextTerm(r.joints[w].slot)
	}
}

func (r *run) stepRecovery(s *state, w uint8, emit emit) {
	j := &s.joints[w]
	if r.isPatient {
		return
	}
	if j.made > r.offers {
		return // no timeout ends the offer with which two live owners have to go on
	}
	for side := range bothSides.all() {
		r.stepRevokes(s, w, side, emit)
	}
	if !r.conclude(s, w, emit) {
		emit(label{text: "$who begins another round", who: j.member}, func(n *state) { r.nextRound(n, w) })
	}
}

// stepRevokes delivers Revokes to one side. A member with one executor gets its keys in one step.
func (r *run) stepRevokes(s *state, w, side uint8, emit emit) {
	a, slot := &s.joints[w].round.sides[side], r.joints[w].slotOf(side)
	var ready [nobody]set
	for k := range (r.joints[w].keys &^ a.answered &^ a.lost).all() {
		if s.isUp(k, slot) && r.holds(s, k, slot)&r.revokeWaitsFor() == 0 {
			ready[s.partitions[k].vnodes[slot].member] |= of(k)
		}
	}
	for member, keys := range ready {
		l := label{who: uint8(member), write: w}
		if r.hasExecutors {
			for l.key = range keys.all() {
				emit(l.with("$who gets the Revoke of $key for $write"), func(n *state) { r.revoke(n, w, side, l.key) })
			}
		} else if keys != 0 {
			emit(l.with("$who gets the Revokes for $write"), func(n *state) {
				for k := range keys.all() {
					r.revoke(n, w, side, k)
				}
			})
		}
	}
}

func (r *run) revokeWaitsFor() hold {
	switch {
	case !r.keeps(revokeWaitsForCheck):
		return decidedHold
	case !r.keeps(revokeWaitsForStore):
		return checkHold
	case !r.keeps(revokePassesPending):
		return anyHold
	}
	return checkHold | decidedHold
}

func (r *run) revoke(s *state, w, side, k uint8) {
	j, slot, part := &s.joints[w], r.joints[w].slotOf(side), &s.partitions[k]
	a, v := &j.round.sides[side], &part.vnodes[slot]
	if !v.isComplete() && r.keeps(incompleteOwnerIsLost) {
		if r.keeps(lostOwnerPromises) {
			v.raise(j.round.fence[k])
		}
		if r.keeps(lostOwnerShowsMarks) {
			a.marked = max(a.marked, r.marked(j, w, k, v.register))
		}
		a.lost |= of(k)
		return
	}
	if r.keeps(revokePromises) {
		v.raise(j.round.fence[k])
	}
	a.answered |= of(k)
	a.marked = max(a.marked, r.marked(j, w, k, v.register))
	a.members[k] = v.member
	if r.holds(s, k, slot)&pendingHold != 0 {
		a.pending |= of(k)
	}
	// Only an offer or a loss needs the rest. Without it, more states of the model are equal.
	if r.mayOfferAgain(s, j) || r.losses > 0 {
		a.states[k] = v.latest()
		a.promises[k] = part.promise(slot)
	}
}

// marked returns the number of the offer whose mark a state of key k has, or 0.
func (r *run) marked(j *joint, w, k uint8, state register) uint8 {
	for i := range j.made {
		if state.marks[r.joints[w].slot] == j.offers[i].states[k].ballot {
			return i + 1
		}
	}
	return 0
}

func (r *run) mayOfferAgain(s *state, j *joint) bool { return j.made < r.offers || s.down != 0 }

// nextRound forgets the answers. It raises the fence only where a decision depends on that, which
// keeps the number of ballots finite.
func (r *run) nextRound(s *state, w uint8) {
	round := &s.joints[w].round
	hasLoss := round.sides[0].lost|round.sides[1].lost != 0
	for side := range round.sides {
		a := &round.sides[side]
		for k := range (a.answered &^ a.pending).all() {
			if hasLoss && a.promises[k] > round.fence[k] {
				round.fence[k] = a.promises[k].nextTerm(r.joints[w].slot)
			}
		}
		*a = answers{lostBefore: a.lost}
	}
}

// conclude applies the first of the rules R0 to R4 that fits the answers so far. It reports false
// if none does.
func (r *run) conclude(s *state, w uint8, emit emit) bool {
	write, j := r.joints[w], &s.joints[w]
	sides := &j.round.sides
	marked := max(sides[0].marked, sides[1].marked)
	isComplete, hasThreeOwners := true, true
	for k := range write.keys.all() {
		own := &s.partitions[k].vnodes[write.slot]
		if r.keeps(ownMarksCount) {
			marked = max(marked, r.marked(j, w, k, own.register))
		}
		isComplete = isComplete && own.isComplete()
		hasThreeOwners = hasThreeOwners && s.partitions[k].slots == threeSlots
	}
	var states [keys]register
	if marked > 0 {
		states = j.offers[marked-1].states
	}
	decide := func(text string, d decision) bool {
		if r.keeps(decisionPromisesFence) {
			d.promises = j.round.fence
		}
		emit(label{text: text, who: j.member, n: marked}, func(n *state) { r.decide(n, w, d, !r.keeps(recoveryCastsNoVote)) })
		return true
	}
	if marked == j.made || marked > 0 && !r.keeps(onlyLastMarkDecides) {
		emit(label{text: "R0: $who decides offer $n", who: j.member, n: marked}, func(n *state) {
			r.decide(n, w, decision{states: states}, !r.keeps(recoveryCastsNoVote))
		})
		return true
	}
	if r.hasBothSides(write, sides) {
		return decide("R1: $who decides offer $n, where 0 is an abort", decision{states: states})
	}

	side := uint8(0)
	if sides[1].answered.size() > sides[0].answered.size() {
		side = 1
	}
	a := &sides[side]
	hasMajority := a.answered == write.keys && (isComplete || !r.keeps(ownVnodesAreComplete))
	isOneMember := write.keys != bothKeys || a.members[0] == a.members[1]
	if hasMajority && isOneMember && r.mayOfferAgain(s, j) && (hasThreeOwners || !r.keeps(offerNeedsThreeOwners)) && r.keeps(oneOwnerSuffices) {
		emit(label{text: "R2: $who makes a new offer", who: j.member}, func(n *state) { r.offerAgain(n, w, side, states) })
		return true
	}

	if !r.isFinal(write, &j.round) {
		return false
	}
	hasWon := hasMajority && (a.pending == 0 || !r.keeps(pendingAnswerIsNoPromise)) && hasThreeOwners
	if hasWon && r.keeps(lostOfferIsOverwritten) {
		var o offer
		for k := range write.keys.all() {
			r.build(&o, w, k, r.latestKnown(s, w, side, k, states[k]), j.round.fence[k]+1)
		}
		return decide("R3: $who decides the latest states", decision{states: o.states})
	}
	if marked == 0 && a.answered == 0 {
		states = j.last().states
	}
	return r.keeps(lossesEndRecovery) && decide("R4: $who gives up, with offer $n marked", decision{states: states})
}

// hasBothSides reports whether R1 applies.
func (r *run) hasBothSides(write jointWrite, sides *[2]answers) bool {
	a, b := sides[0].answered, sides[1].answered
	switch {
	case !r.keeps(eachSideAnswers):
		return a|b == write.keys
	case !r.keeps(eachKeyIsAnswered):
		return a != 0 && b != 0
	}
	return a|b == write.keys && a != 0 && b != 0
}

// isFinal reports whether no further round can show more. R3 and R4 need that.
func (r *run) isFinal(write jointWrite, round *round) bool {
	for side := range round.sides {
		a := &round.sides[side]
		if a.answered|a.lost != write.keys && r.keeps(silenceIsNoLoss) {
			return false
		}
		if !a.lostBefore.covers(a.lost) && r.keeps(lossPrecedesAnswers) {
			return false
		}
		for k := range (a.answered &^ a.pending).all() {
			if a.promises[k] > round.fence[k] && r.keeps(fenceMustWin) {
				return false
			}
		}
	}
	return true
}

// latestKnown returns the state of key k from which R2 and R3 continue.
func (r *run) latestKnown(s *state, w, side, k uint8, marked register) register {
	own := s.partitions[k].vnodes[r.joints[w].slot].latest()
	answer := s.joints[w].round.sides[side].states[k]
	switch {
	case !r.keeps(recoveryTakesOwnState):
		return later(answer, marked)
	case !r.keeps(recoveryTakesAnswer):
		return later(own, marked)
	case !r.keeps(recoveryTakesMarkedOffer):
		return later(own, answer)
	}
	return later(later(own, answer), marked)
}

// offerAgain appends an offer to the pending record, for the member that has answered on one side.
func (r *run) offerAgain(s *state, w, side uint8, marked [keys]register) {
	write, j := r.joints[w], &s.joints[w]
	a := &j.round.sides[side]
	o := offer{to: [2]uint8{nobody, nobody}}
	o.to[side] = a.members[write.keys.first()]
	for k := range write.keys.all() {
		b := max(j.round.fence[k], a.promises[k]).nextTerm(write.slot) + 1
		r.build(&o, w, k, r.latestKnown(s, w, side, k, marked[k]), b)
	}
	j.offers[j.made] = o
	j.made++
	r.beginRecovery(j, w)
}
