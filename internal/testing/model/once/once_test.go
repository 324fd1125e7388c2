package once

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/model/explore"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// A bug is a rule that is taken out.
type bug string

const (
	noRefusal     bug = "the key stores no refusal"
	anyRefusal    bug = "the refusal of a first attempt speaks for all"
	earlyRelease  bug = "the series goes on before the receipt has the outcome"
	ignoresOthers bug = "the series of an ordinary key goes on although another attempt is open"
	secondCopy    bug = "a write of an ordinary key goes to two owners"
)

var now = time.UnixMilli(1 << 40)

// idOf returns the n-th id of the series. The request has the id 0.
func idOf(n int8) causal.RequestID {
	return causal.NewSeries(now.Add(time.Duration(n)*time.Millisecond), [6]byte{1})
}

type outcome int8

const (
	unknown outcome = iota
	applied
	refused
	refusedForAll
)

type attempt struct {
	hasBegun, hasWritten, hasSettled, isRepeated bool
	answer                                       outcome
}

type state struct {
	// owners has the encoded objects. A strict key has one owner, because it is linearizable.
	owners   [2]string
	attempts [2]attempt
	// open and stored are the receipt.
	open   int8
	stored outcome
	// isReleased says that the series may go on. Successors counts its later requests, and others the writes outside it.
	isReleased         bool
	successors, others int8
	// effects counts how often a strict key has applied the request. IsReplaced says that an owner has overwritten its value.
	effects    int8
	isReplaced bool
}

func (s *state) object(owner int) causal.Object {
	o, _ := causal.DecodeObject([]byte(s.owners[owner])) // an owner begins without an object
	return o
}

func (s *state) store(owner int, o causal.Object) {
	s.owners[owner] = string(causal.AppendObject(nil, o))
}

type model struct {
	isStrict bool
	bug      bug
}

// request is a claim of a strict key, or a put of an ordinary one.
func (m model) request(isRepeated bool) replica.Write {
	return replica.Write{Request: idOf(0), Once: true, IfAbsent: true, Repeated: isRepeated, KeepsRefusal: m.bug != noRefusal}
}

func (m model) write(s *state, owner int, w replica.Write) outcome {
	if m.isStrict {
		return writeStrict(s, w)
	}
	o := s.object(owner)
	if o.IsExactlyOnce(w.Request) {
		return applied
	}
	var seen causal.Context
	if w.Request != idOf(0) {
		_, hasRequest := o.HasRequest(idOf(0))
		s.isReplaced = s.isReplaced || hasRequest
		seen.Seen = o.Context
	}
	dot := causal.Dot{Actor: causal.Actor(owner + 1), Counter: 1}
	for o.Context.Covers(dot) {
		dot.Counter++
	}
	s.store(owner, causal.Write(o, seen, causal.Sibling{Dot: dot, Request: w.Request, Once: w.Once}))
	return applied
}

func writeStrict(s *state, w replica.Write) outcome {
	owner := register.Owner{Known: causal.Known{Object: s.object(0)}, Class: 1}
	p := register.Proposer{Incarnation: 1, Now: now, OnceWindow: time.Hour, OnceMax: 1}
	d := owner.Propose(p, replica.Propose{Write: w})
	if d.Campaign != 0 {
		owner.Object = d.Register
		p.Campaign = d.Campaign
		d = owner.Propose(p, replica.Propose{Write: w, Won: replica.Campaign{Ballot: d.Campaign, Incarnation: p.Incarnation}})
	}
	if w.Request == idOf(0) && d.Version > owner.Object.Ballots().Accepted {
		s.effects++
	}
	s.store(0, d.Register)
	switch {
	case d.Refusal == nil:
		return applied
	case d.Refusal.MaybeApplied:
		return unknown
	case d.Refusal.Final:
		return refusedForAll
	}
	return refused
}

// settle enters the answer of attempt i into the receipt. The first attempt has drawn the id.
func (m model) settle(s *state, i int) {
	s.attempts[i].hasSettled = true
	switch answer := s.attempts[i].answer; {
	case s.stored != unknown:
	case answer == applied:
		s.stored = applied
	default:
		s.open--
		if s.open == 0 || answer == refusedForAll || m.bug == anyRefusal {
			s.stored = refusedForAll
		}
	}
	if i == 0 && s.stored != unknown {
		s.isReleased = m.isStrict || s.open == 1 || m.bug == ignoresOthers
	}
}

type label string

func (l label) String() string { return string(l) }

func (m model) steps(from *state, yield func(label, *state)) {
	step := func(isPossible bool, name string, change func(*state)) {
		if isPossible {
			next := *from
			change(&next)
			yield(label(name), &next)
		}
	}
	owners := len(from.owners)
	if m.isStrict {
		owners = 1
	}
	for i, a := range from.attempts {
		who := fmt.Sprint("attempt ", i)
		step(!a.hasBegun && from.stored == unknown && int(from.open) == i, who+" begins", func(s *state) {
			s.open++
			s.attempts[i] = attempt{hasBegun: true, isRepeated: s.open > 1}
		})
		step(a.answer != unknown && !a.hasSettled, who+" settles", func(s *state) { m.settle(s, i) })
		for owner := range owners {
			step(a.hasBegun && !a.hasWritten, fmt.Sprint(who, " writes at ", owner), func(s *state) {
				s.attempts[i].hasWritten = true
				s.attempts[i].answer = m.write(s, owner, m.request(a.isRepeated))
				s.isReleased = s.isReleased || m.bug == earlyRelease
			})
			// A member passes a refusal on only if it is final, or if no other copy is in progress.
			hasCopy := a.hasWritten && a.answer != refused && (m.isStrict || m.bug == secondCopy)
			step(hasCopy, fmt.Sprint("a late copy of ", who, " arrives at ", owner), func(s *state) { m.write(s, owner, m.request(false)) })
		}
	}
	for owner := range owners {
		step(from.isReleased && from.successors < 2, fmt.Sprint("the series goes on at ", owner), func(s *state) {
			s.successors++
			m.write(s, owner, replica.Write{Request: idOf(s.successors), Once: true, Delete: true})
		})
		step(from.others < 2, fmt.Sprint("another client writes at ", owner), func(s *state) {
			s.others++
			m.write(s, owner, replica.Write{Delete: s.others == 2})
		})
		step(!m.isStrict, fmt.Sprint("a repair reaches ", owner), func(s *state) { s.store(owner, causal.Merge(s.object(owner), s.object(1-owner))) })
	}
}

func (m model) check(s *state) error {
	if !m.isStrict {
		merged := causal.Merge(s.object(0), s.object(1))
		if _, hasRequest := merged.HasRequest(idOf(0)); hasRequest && s.isReplaced {
			return errors.New("an overwritten value comes back")
		}
		if len(merged.Spent) > 1 {
			return errors.New("the key keeps two ids of the series")
		}
		return nil
	}
	after := *s
	told := s.stored
	if told == unknown {
		told = m.write(&after, 0, m.request(true))
	}
	switch key := after.object(0).State().State; {
	case told != applied && told != refusedForAll:
		return errors.New("a retry does not learn the outcome")
	case told == applied && after.effects != 1, told == refusedForAll && after.effects != 0:
		return fmt.Errorf("the request has %d effects, which does not fit its answer", after.effects)
	case len(key.Once) > 1, s.successors > 0 && key.Once[0].Request != idOf(s.successors):
		return errors.New("a later id has not taken the place of the request's")
	}
	return nil
}

func TestSeries(t *testing.T) {
	for isStrict, bugs := range map[bool][]bug{true: {"", noRefusal, anyRefusal, earlyRelease}, false: {"", earlyRelease, ignoresOthers, secondCopy}} {
		for _, b := range bugs {
			m := model{isStrict, b}
			r := explore.Model[state, label]{Steps: m.steps, Check: m.check}.Explore(0)
			t.Logf("%+v: %d states: %.60q", m, r.States, fmt.Sprint(r.Violation))
			if (r.Violation == nil) != (b == "") {
				t.Errorf("%+v: the violation is %v", m, r.Violation)
			}
		}
	}
}
