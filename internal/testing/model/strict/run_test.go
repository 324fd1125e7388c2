package strict_test

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/ringd/ringd/internal/testing/model/explore"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/vnode"
)

// run is the exploration of one scenario, with all rules or without one of them.
type run struct {
	scenario
	without rule
	agreed  []clusterState
	// first is the version of the value that the key has at the start.
	first causal.Ballot

	objects   *table[string, causal.Object, index]
	bodies    *table[string, replica.Message, index]
	messages  *table[message, message, index]
	ops       *table[string, opState, index]
	exchanges *table[exchange, exchange, index]
	ballots   *table[causal.Ballot, causal.Ballot, uint8]
	seens     *table[causal.Ballots, causal.Ballots, uint8]
	statuses  *table[vnode.SlotStatus, vnode.SlotStatus, uint8]
	peers     *table[peer, peer, uint8]

	sharedTerms *table[register.SharedTerm, register.SharedTerm, uint8]

	handled  memo[vnodeInput, vnodeOutput]
	stepped  memo[opInput, opOutput]
	compared memo[[2]vnodeRecord, [2]index]
	received memo[[2]vnodeRecord, index]
	checked  memo[checkInput, error]
}

func newRun(sc scenario, without rule) *run {
	r := &run{
		scenario: sc, without: without,
		objects: newTable[index](fingerprint[causal.Object]), bodies: newTable[index](fingerprint[replica.Message]),
		messages: newTable[index](itself[message]), exchanges: newTable[index](itself[exchange]),
		ops:     newTable[index](func(o opState) string { return o.fingerprint }),
		ballots: newTable[uint8](itself[causal.Ballot]), seens: newTable[uint8](itself[causal.Ballots]),
		statuses: newTable[uint8](itself[vnode.SlotStatus]), peers: newTable[uint8](itself[peer]),
		sharedTerms: newTable[uint8](itself[register.SharedTerm]),
	}
	r.n = cmp.Or(r.n, 3)
	r.calls = append([]call{{put, r.leader, 0}}, sc.calls...)
	r.agreed = r.agreedStates()
	return r
}

func (r *run) keeps(ru rule) bool { return r.without != ru }

// owners and majority count the owners in a cluster state.
func (r *run) owners(view uint8) int   { return r.agreed[view].owners.size() }
func (r *run) majority(view uint8) int { return r.owners(view)/2 + 1 }

func (r *run) explore() explore.Result {
	return explore.Model[state, label]{Start: r.start(), Steps: r.steps, Check: r.check}.Explore(0)
}

// start returns the first state. Call 0 has put a value unless the key is new, and the steps of scenario.prefix were taken,
// with all rules.
func (r *run) start() state {
	sc, without := r.scenario, r.without
	r.without, r.lazy, r.pairs = allRules, 0, 0
	r.closers, r.reapers = everyone, everyone
	s := state{left: budget{unlimited, unlimited, unlimited, unlimited, unlimited, unlimited, unlimited, unlimited, unlimited}}
	r.beginMove(&s)
	if r.isNew {
		s.history[0].status = notApplied
	} else {
		r.complete(&s, 0)
	}
	r.first = r.ballots.at(s.history[0].version)
	for _, step := range r.prefix {
		r.take(&s, step)
	}
	r.scenario, r.without, s.left = sc, without, sc.budget
	r.handled, r.stepped, r.received = nil, nil, nil
	return s
}

// complete runs a call to its end. Its messages to the members in scenario.missed are lost.
func (r *run) complete(s *state, c uint8) {
	r.begin(s, c)
	for s.flight[0] != 0 {
		if m := s.flight[0]; r.missed.has(r.messages.at(m).to) {
			s.remove(m)
		} else {
			r.deliver(s, m)
		}
		r.settle(s)
	}
	if s.history[c].status != succeeded {
		panic(r.describe(c) + " does not succeed")
	}
}

// take takes the step with the given label, or completes a call if the label is like "call 1 completes".
func (r *run) take(s *state, step string) {
	var c uint8
	if _, err := fmt.Sscanf(step, "call %d completes", &c); err == nil {
		r.complete(s, c)
		return
	}
	before := *s
	r.steps(&before, func(l label, next *state) {
		if l.String() == step {
			*s = *next
		}
	})
	if *s == before {
		panic("not possible: " + step)
	}
}

// steps yields every state that may follow s, with the label of the step that leads to it.
func (r *run) steps(s *state, yield func(label, *state)) {
	var next state
	emit := func(l label, do func(n *state)) {
		next = *s
		do(&next)
		r.settle(&next)
		left := next.left
		if next.left = s.left; next != *s {
			next.left = left
			l.run = r
			yield(l, &next)
		}
	}
	r.stepClients(s, emit)
	r.stepMessages(s, emit)
	r.stepFaults(s, emit)
	r.stepExchanges(s, emit)
	r.stepForgetting(s, emit)
	r.stepSharing(s, emit)
	r.stepChange(s, emit)
}

// settle syncs the disks of all members that are not lazy, and drops messages that can't change anything.
func (r *run) settle(s *state) {
	for m := range members {
		if !r.lazy.has(m) {
			s.m[m].dur = s.m[m].mem
		}
	}
	r.dropUseless(s)
}

// emit offers a possible step. Do takes the step on a copy of the state. A step that only spends budget is ignored.
type emit func(l label, do func(n *state))

// label names a step in the trace of a violation. In its text, $1 and $2 stand for the members, $c for the call, and $m
// for the message.
type label struct {
	text       string
	who, other uint8
	call       uint8
	message    index
	run        *run
}

func (l label) String() string {
	m := l.run.messages.at(l.message)
	return strings.NewReplacer(
		"$1", names[l.who], "$2", names[l.other], "$c", l.run.describe(l.call),
		"$m", fmt.Sprintf("%s of call %d to %s", describeBody(l.run.bodies.at(m.body)), m.call, names[m.to]),
	).Replace(l.text)
}

func describeBody(m replica.Message) string {
	switch m := m.(type) {
	case replica.Prepare:
		return fmt.Sprintf("Prepare %x", m.Ballot)
	case replica.Accept:
		if m.IsOffer {
			return fmt.Sprintf("Offer %x", decode(m.Object).Ballots().Accepted)
		}
		return fmt.Sprintf("Accept %x", decode(m.Object).Ballots().Accepted)
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", m), "replica.")
}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

func decode(encoded []byte) causal.Object { return must(causal.DecodeObject(encoded)) }
func encode(o causal.Object) []byte       { return causal.AppendObject(nil, o) }
