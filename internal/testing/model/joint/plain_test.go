package joint_test

// plainWrite describes a write of one key by ordinary Paxos.
type plainWrite struct {
	key, slot uint8
	// content is deleted for a deletion or an expiry, and intent for a lock. A value also stands
	// for the step that finishes a lock.
	content content
}

// plainID returns the number of plain write i among all writes.
func plainID(i int) uint8 { return uint8(jointsMax + i) }

// earlierWrite is the number of the last write before a scenario.
const earlierWrite = jointsMax + plainsMax

type plainPhase uint8

const (
	plainWaits plainPhase = iota
	plainCampaigns
	plainProposed
	// plainOrphaned is the phase in which the leader is gone, but its Accept may still arrive.
	plainOrphaned
	plainEnded
)

// plain is the progress of a plain write. The write may stop anywhere, and never begins again.
type plain struct {
	phase plainPhase
	term  ballot
	// state is the latest state in the promises, and then the proposal.
	state register
	// answered has the owners that have promised, and then those that have voted.
	answered set
}

// orphan ends the write because its leader is gone.
func (p *plain) orphan() {
	switch p.phase {
	case plainCampaigns:
		*p = plain{phase: plainEnded}
	case plainProposed:
		p.phase = plainOrphaned
	}
}

func (r *run) stepPlain(s *state, i int, emit emit) {
	write, p := r.plains[i], &s.plains[i]
	part := &s.partitions[write.key]
	at := func(text string, slot uint8) label {
		return label{text: text, who: part.vnodes[slot].member, key: write.key, isOptional: true}
	}
	switch {
	case p.phase == plainEnded:
	case p.phase == plainWaits:
		if r.serves(s, write.key, write.slot, proposalsWait) {
			emit(at("$who begins a plain write of $key", write.slot), func(n *state) { r.beginPlain(n, i) })
		}
	case p.phase == plainCampaigns && p.answered.size() >= part.majority():
		if r.serves(s, write.key, write.slot, proposalsWait) && part.promise(write.slot) <= p.term {
			emit(at("$who proposes its plain write of $key", write.slot), func(n *state) { r.proposePlain(n, i, p.term+1) })
		}
	case p.phase == plainCampaigns:
		for slot := range (part.slots &^ p.answered).all() {
			if r.serves(s, write.key, slot, preparesWait) && part.promise(slot) <= p.term {
				emit(at("$who promises for the plain write of $key", slot), func(n *state) { r.promisePlain(n, i, slot) })
			}
		}
	default:
		for slot := range (part.slots &^ p.answered).all() {
			if r.serves(s, write.key, slot, acceptsWait) && part.promise(slot) <= p.state.ballot {
				emit(at("$who accepts the plain write of $key", slot), func(n *state) { r.acceptPlain(n, i, slot) })
			}
		}
	}
}

func (r *run) beginPlain(s *state, i int) {
	write := r.plains[i]
	part := &s.partitions[write.key]
	if part.leads(write.slot) {
		r.proposePlain(s, i, part.vnodes[write.slot].ballot+1)
		return
	}
	s.plains[i] = plain{phase: plainCampaigns, term: part.promise(write.slot).nextTerm(write.slot)}
	r.promisePlain(s, i, write.slot)
}

func (r *run) promisePlain(s *state, i int, slot uint8) {
	p, v := &s.plains[i], &s.partitions[r.plains[i].key].vnodes[slot]
	v.raise(p.term)
	p.state = later(v.latest(), p.state)
	p.answered |= of(slot)
}

func (r *run) proposePlain(s *state, i int, b ballot) {
	write := r.plains[i]
	v := &s.partitions[write.key].vnodes[write.slot]
	next := later(v.latest(), s.plains[i].state)
	next.ballot = b
	next.content = write.content
	next.writes |= of(plainID(i))
	if !r.keeps(marksAreInherited) {
		clear(next.marks[:])
	}
	v.vote(next)
	v.hasProposed = true
	s.plains[i] = plain{phase: plainProposed, state: next, answered: of(write.slot)}
}

func (r *run) acceptPlain(s *state, i int, slot uint8) {
	p, k := &s.plains[i], r.plains[i].key
	part := &s.partitions[k]
	part.vnodes[slot].vote(p.state)
	p.answered |= of(slot)
	if p.phase == plainProposed && p.answered.size() >= part.majority() {
		r.show(s, k, p.state.writes)
	}
	if p.answered == part.slots {
		*p = plain{phase: plainEnded}
	}
}
