package joint_test

import (
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

// origin says what the owners have of the first key when a scenario begins.
type origin uint8

const (
	// storedKey has the same value at all owners, and no leader.
	storedKey origin = iota
	// ledKey is a storedKey that A leads.
	ledKey
	// missedByA and missedByB lack the last write at that owner.
	missedByA
	missedByB
	newKey
	// forgottenKey is deleted. A has forgotten it, but B has missed the deletion.
	forgottenKey
	// vanishedKey has a value in a merged term. A's disk has lost it, and A has not noticed.
	vanishedKey
)

// scenario says what may happen in a run.
type scenario struct {
	joints []jointWrite
	plains []plainWrite
	first  origin
	// offers is the number of offers that each joint write may make. Zero means 1.
	offers uint8
	// hasExecutors gives each key an executor of its own. Otherwise a member handles all keys in one step.
	hasExecutors bool
	// isPatient says that no coordinator times out, so that there is no recovery.
	isPatient bool
	budget
	// faulty has the members that may crash or lose data, and loss says how they lose it.
	faulty set
	loss   loss
	// losesLate delays the loss until the first joint write has been decided.
	losesLate bool
	// hasDoubleFaults lets an owner lose data while another is incomplete. Only progress is checked then.
	hasDoubleFaults bool
	// movers has the slots that may move, and stoppers has the members of which one may stop for good.
	movers, stoppers set
	reaper           uint8
	hasBackup        bool
}

// run is a scenario with all rules, or with all but one.
type run struct {
	scenario
	without rule
	// spanning has the joint writes that store both keys.
	spanning set
	// next is the state that the current step builds.
	next state
}

func (r *run) keeps(rule rule) bool { return rule == allRules || rule != r.without }

// mayLoseOffers reports whether progress must not depend on offers and their answers.
func (r *run) mayLoseOffers(s *state) bool { return !r.isPatient && s.down == 0 }

// keys returns the keys of the first joint write. A scenario uses no others.
func (r *run) keys() set { return r.joints[0].keys }

// exploreAll visits all states of a scenario.
func exploreAll(sc scenario, without rule) explore.Result {
	sc.offers = max(sc.offers, 1)
	r := &run{scenario: sc, without: without}
	for w, write := range r.joints {
		if write.keys == bothKeys && r.isOffered(uint8(w), 0) && r.isOffered(uint8(w), 1) {
			r.spanning |= of(uint8(w))
		}
	}
	return explore.Model[state, label]{
		Start:      r.start(),
		Steps:      r.steps,
		Check:      r.check,
		IsDone:     r.isDone,
		IsOptional: func(l label) bool { return l.isOptional },
	}.Explore(0)
}

func (r *run) start() state {
	s := state{left: r.budget}
	older := register{ballot: 1, content: value}
	last := register{ballot: 2, content: value, writes: of(earlierWrite)}
	for k := range s.partitions {
		s.partitions[k].slots = threeSlots
		for slot := range threeSlots.all() {
			s.partitions[k].vnodes[slot] = vnode{register: older, hasVoted: true, member: slot}
		}
	}
	part := &s.partitions[0]
	a, b, c := &part.vnodes[slotA], &part.vnodes[slotB], &part.vnodes[slotC]
	switch r.first {
	case storedKey:
	case ledKey:
		a.hasProposed = true
	case missedByA:
		b.register, c.register = last, last
	case missedByB:
		a.register, c.register = last, last
	case newKey:
		*a, *b, *c = vnode{member: slotA}, vnode{member: slotB}, vnode{member: slotC}
	case forgottenKey:
		last.content = deleted
		part.closed = last.ballot.termEnd()
		*a = vnode{register: register{writes: last.writes}, merged: part.closed, member: slotA}
		c.register = last
	case vanishedKey:
		part.closed = last.ballot.termEnd()
		*a = vnode{merged: part.closed, member: slotA, hasVanished: true}
		b.register, c.register = last, last
	}
	s.shown[0] = c.writes
	return s
}

// emit yields the state that a change makes of a copy of the current one.
type emit func(l label, change func(next *state))

func (r *run) steps(s *state, yield func(label, *state)) {
	emit := func(l label, change func(next *state)) {
		r.next = *s
		change(&r.next)
		if r.next != *s {
			r.showReads(&r.next)
			yield(l, &r.next)
		}
	}
	for w := range uint8(len(r.joints)) {
		r.stepCoordinator(s, w, emit)
		for i := range s.joints[w].made {
			for side := range bothSides.all() {
				r.stepAcceptor(s, delivery{w, i, side}, emit)
			}
		}
	}
	for i := range r.plains {
		r.stepPlain(s, i, emit)
	}
	r.stepFaults(s, emit)
	r.stepCopies(s, emit)
	r.stepCatchingUp(s, emit)
	r.stepRing(s, emit)
	r.stepForgetting(s, emit)
	r.stepBackup(s, emit)
}

// label describes a step. Its text names the other fields with a dollar sign.
type label struct {
	text                      string
	who, other, key, write, n uint8
	slots                     set
	// isOptional says that progress must not depend on the step.
	isOptional bool
}

func (l label) with(text string) label {
	l.text = text
	return l
}

var keyNames = [keys]string{"x", "y"}

func (l label) String() string {
	return strings.NewReplacer(
		"$who", names[l.who], "$other", names[l.other], "$key", keyNames[l.key], "$slots", slotNames(l.slots),
		"$write", "T"+strconv.Itoa(int(l.write)+1), "$n", strconv.Itoa(int(l.n)),
	).Replace(l.text)
}

func slotNames(slots set) string {
	var all []string
	for slot := range slots.all() {
		all = append(all, names[slot])
	}
	return strings.Join(all, "+")
}
