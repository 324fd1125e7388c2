package joint_test

// offer is a set of new states. Once it is made, it may reach its receivers at any time, any number
// of times, or never.
type offer struct {
	states [keys]register
	bases  [keys]ballot
	// forgotten has the keys whose base is only a merged ballot.
	forgotten set
	// to has the receiver on each side, or nobody.
	to     [2]uint8
	visits [2]visit
	// oldRing has the keys that were rebuilt, or have got a fourth slot, since the offer was begun.
	oldRing set
	// outdated has, for each side, the keys whose vnodes ignore the offer since a session.
	outdated [2]set
	// accepted and refused have the sides that have sent these answers.
	accepted, refused set
}

// visit is the work of one member's executors on a joint write.
type visit struct {
	held set
	// isDecided says that the member has a decided record.
	isDecided bool
	// isCopy says that the member stores the states without a vote.
	isCopy bool
}

func (v *visit) hold(undecided hold) hold {
	if v.isDecided {
		return decidedHold
	}
	return undecided
}

// delivery names offer i of joint write w, at one side.
type delivery struct{ w, i, side uint8 }

func (d delivery) offer(s *state) *offer { return &s.joints[d.w].offers[d.i] }
func (d delivery) visit(s *state) *visit { return &d.offer(s).visits[d.side] }

func (r *run) stepAcceptor(s *state, d delivery, emit emit) {
	member, v := d.offer(s).to[d.side], d.visit(s)
	if member == nobody || s.down.has(member) {
		return
	}
	l := label{who: member, write: d.w, n: d.i + 1}
	switch {
	case !r.hasExecutors:
		l.isOptional = r.mayLoseOffers(s)
		emit(l.with("$who handles offer $n of $write"), func(n *state) { r.handle(n, d) })
	case !v.isDecided:
		if v.held != 0 {
			emit(l.with("$who drops offer $n of $write"), func(n *state) { *d.visit(n) = visit{} })
		}
		l.key = (r.joints[d.w].keys &^ v.held).first()
		l.isOptional = r.mayLoseOffers(s)
		emit(l.with("$who checks $key in offer $n of $write"), func(n *state) { r.checkNext(n, d) })
	case v.held != 0:
		for l.key = range v.held.all() {
			emit(l.with("$who stores $key of offer $n of $write"), func(n *state) { r.storeOffered(n, d, l.key) })
		}
	default:
		emit(l.with("$who deletes its record of offer $n of $write"), func(n *state) { *d.visit(n) = visit{} })
	}
}

// handle takes all steps of an acceptor that has one executor.
func (r *run) handle(s *state, d delivery) {
	v := d.visit(s)
	for range r.joints[d.w].keys.all() {
		if !r.checkNext(s, d) {
			*v = visit{}
			return
		}
	}
	for k := range v.held.all() {
		r.storeOffered(s, d, k)
	}
}

// checkNext has the acceptor check its next key, and reports whether it holds the key then.
func (r *run) checkNext(s *state, d delivery) bool {
	write, o, visiting := r.joints[d.w], d.offer(s), d.visit(s)
	k, slot := (write.keys &^ visiting.held).first(), write.slotOf(d.side)
	v := &s.partitions[k].vnodes[slot]
	if v.member != o.to[d.side] || o.outdated[d.side].has(k) || !r.serves(s, k, slot, offersWait) {
		if d.i == 0 && s.joints[d.w].phase == jointPending && !r.keeps(errorsAreSilence) {
			o.refused |= of(d.side)
		}
		return false
	}
	offered := o.states[k].ballot
	if v.marks[write.slot] == offered && r.keeps(markedKeyIsSilent) {
		*visiting = visit{}
		return false
	}
	if r.isOffered(d.w, k) && r.refuses(s, o, k, slot) {
		if r.keeps(refusalIsStable) {
			v.raise(offered + 1)
		}
		if d.i == 0 && s.joints[d.w].phase == jointPending {
			o.refused |= of(d.side)
		}
		if !r.keeps(allOrNone) {
			for held := range visiting.held.all() {
				r.store(s, held, slot, o.states[held], false)
			}
		}
		*visiting = visit{}
		return false
	}
	visiting.held |= of(k)
	if visiting.held == write.keys {
		r.accept(s, d)
	}
	return true
}

func (r *run) refuses(s *state, o *offer, k, slot uint8) bool {
	part := &s.partitions[k]
	v := &part.vnodes[slot]
	latest := v.latest().ballot
	if o.bases[k] == 0 || o.forgotten.has(k) {
		latest = v.ballot
	}
	switch {
	case part.promise(slot) > o.states[k].ballot && r.keeps(promiseIsChecked):
		return true
	case latest > o.bases[k] && r.keeps(baseIsChecked):
		return true
	}
	return v.content != deleted && o.forgotten.has(k) && r.keeps(valueRefutesMergedBase)
}

// accept syncs the acceptor's decided record. Two such records are a success for the client.
func (r *run) accept(s *state, d delivery) {
	o := d.offer(s)
	d.visit(s).isDecided = true
	if s.joints[d.w].phase == jointDecided {
		return
	}
	o.accepted |= of(d.side)
	if d.i == 0 && (o.accepted == bothSides || !r.keeps(successNeedsTwoRecords)) {
		r.show(s, r.joints[d.w].keys.first(), of(d.w))
	}
}

func (r *run) storeOffered(s *state, d delivery, k uint8) {
	o, v, slot := d.offer(s), d.visit(s), r.joints[d.w].slotOf(d.side)
	if s.partitions[k].vnodes[slot].member == o.to[d.side] && r.isOffered(d.w, k) {
		r.store(s, k, slot, o.states[k], v.isCopy)
	}
	if r.release(s, v, k) {
		*v = visit{}
	}
}

// store stores one state of a decided record.
func (r *run) store(s *state, k, slot uint8, decided register, isCopy bool) {
	part := &s.partitions[k]
	v := &part.vnodes[slot]
	switch isOutbid := part.promise(slot) > decided.ballot; {
	case isOutbid && !r.keeps(outbidStateIsStored):
	case isCopy || isOutbid && r.keeps(voteKeepsPromise):
		v.merge(decided, 0)
	default:
		v.vote(decided)
	}
	if r.keeps(storesAreReported) {
		v.watch.remember()
	}
}

// release ends the hold on a stored key, and reports whether the record can go in the same step.
// Only a later crash could tell that from a step of its own.
func (r *run) release(s *state, v *visit, k uint8) bool {
	v.held &^= of(k)
	return v.held == 0 && (s.left.crashes == 0 || !r.hasExecutors)
}
