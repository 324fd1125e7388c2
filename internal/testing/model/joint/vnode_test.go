package joint_test

// ballot has four bits of election number, two of slot and two of sequence number. The states of a
// term have the sequence numbers 1 and 2. Closed and merged ballots have the number 3.
type ballot uint8

func (b ballot) termStart() ballot { return b &^ 3 }
func (b ballot) termEnd() ballot   { return b | 3 }

// nextTerm returns the first term of the slot that has a higher election number than b.
func (b ballot) nextTerm(slot uint8) ballot {
	if b>>4 == 15 {
		panic("the scenario needs more election numbers than a ballot has")
	}
	return (b>>4+1)<<4 | ballot(slot)<<2
}

// content says what a state holds.
type content uint8

const (
	deleted content = iota
	value
	intent // a value, and the lock of a transaction in two phases
)

// register is a state of a key.
type register struct {
	ballot  ballot
	content content
	// marks has, for each slot, the ballot of its last offer that has led to this state.
	marks [slotD]ballot
	// writes has all writes that have led to this state. Each write is executed on one state only,
	// so the set determines their order. A forgotten key keeps it for the checks.
	writes set
}

// later returns the later of two states. In a tie, a deletion is later.
func later(a, b register) register {
	if b.ballot > a.ballot || b.ballot == a.ballot && b.content == deleted && a.content != deleted {
		return b
	}
	return a
}

// vnode is what the owner of one slot has of a key.
type vnode struct {
	register
	promised ballot
	hasVoted bool
	// hasProposed says that the vnode has proposed its state since its last restart.
	hasProposed bool
	// merged is the ballot at which the key counts as deleted if it has no value.
	merged ballot
	member uint8
	// sourcesLeft is the number of sessions that the vnode needs before it is complete. Sources
	// has the owners with which it has had one.
	sourcesLeft uint8
	sources     set
	// hasVanished says that the disk has lost the record, and that the vnode has not noticed.
	hasVanished bool
	watch       watch
}

func (v *vnode) isComplete() bool { return v.sourcesLeft == 0 }

// latest stands in for causal.LatestRegister.
func (v *vnode) latest() register {
	latest := v.register
	if latest.content == deleted {
		latest.ballot = max(latest.ballot, v.merged)
	}
	return latest
}

// promise returns the lowest ballot that the owner of the slot may accept.
func (p *partition) promise(slot uint8) ballot {
	v := &p.vnodes[slot]
	return max(v.promised, v.ballot.termStart(), p.closed)
}

// leads reports whether the owner of the slot may propose the next state of its term.
func (p *partition) leads(slot uint8) bool {
	v := &p.vnodes[slot]
	return v.hasProposed && v.hasVoted && p.promise(slot) <= v.ballot && v.ballot+1 < v.ballot.termEnd()
}

func (v *vnode) raise(promise ballot) { v.promised = max(v.promised, promise) }

// vote accepts a state. The caller has checked the promise.
func (v *vnode) vote(proposed register) {
	if proposed.ballot > v.ballot {
		v.register = proposed
		v.hasProposed = false
	}
	v.hasVoted = v.hasVoted || proposed.ballot == v.ballot
}

// merge takes a copy of a state and of a promise, as anti-entropy does.
func (v *vnode) merge(copied register, promised ballot) {
	isForgotten := v.content == deleted && copied.ballot <= v.merged
	isNewer := !isForgotten && later(v.register, copied) != v.register
	if isNewer {
		v.register = copied
	}
	if isNewer || promised > v.promised {
		v.hasVoted = false
		v.hasProposed = false
	}
	v.raise(promised)
}

// hold is a kind of hold on a key.
type hold uint8

const (
	// checkHold is that of an acceptor that has checked the key, and has not decided yet.
	checkHold hold = 1 << iota
	// pendingHold is that of a coordinator that has not decided yet.
	pendingHold
	// decidedHold is that of a decided record which has yet to store the key.
	decidedHold

	anyHold = checkHold | pendingHold | decidedHold
)

// holds returns the holds on key k at the owner of the slot.
func (r *run) holds(s *state, k, slot uint8) (holds hold) {
	member := s.partitions[k].vnodes[slot].member
	for w := range r.joints {
		j := &s.joints[w]
		if j.own.held.has(k) && j.member == member {
			holds |= j.own.hold(pendingHold)
		}
		for i := range j.made {
			for side := range j.offers[i].visits {
				if v := &j.offers[i].visits[side]; v.held.has(k) && j.offers[i].to[side] == member {
					holds |= v.hold(checkHold)
				}
			}
		}
	}
	if !r.keeps(acceptorHolds) {
		holds &^= checkHold
	}
	return holds
}

// isUp reports whether the owner of the slot answers.
func (s *state) isUp(k, slot uint8) bool { return !s.down.has(s.partitions[k].vnodes[slot].member) }

// serves reports whether the owner of the slot handles a request that, by the given rule, waits
// while key k is held.
func (r *run) serves(s *state, k, slot uint8, waits rule) bool {
	isReady := s.isUp(k, slot) && s.partitions[k].vnodes[slot].isComplete()
	return isReady && (!r.keeps(waits) || r.holds(s, k, slot) == 0)
}

// serving returns the slots for which serves is true.
func (r *run) serving(s *state, k uint8, waits rule) (slots set) {
	for slot := range s.partitions[k].slots.all() {
		if r.serves(s, k, slot, waits) {
			slots |= of(slot)
		}
	}
	return slots
}
