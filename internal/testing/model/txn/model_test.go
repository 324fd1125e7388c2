package txn

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/testing/model/explore"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	actorsMax = 5
	straysMax = 12
)

type model struct {
	scenario
	bug bug

	keys     table[string, key]
	calls    table[string, call]
	results  table[string, quorum.Result]
	effects  table[[2]id, effect] // of a call on a key
	points   table[arrival, *point]
	epochs   table[epoch, epoch]
	verdicts table[string, error]
	sweeps   table[stored, error]
}

// stored is what the keys have, and what they should have.
type stored struct {
	keys  [keysMax]id
	epoch id
}

type state struct {
	stored
	actors [actorsMax]progress
	// strays are the calls in progress for which nobody waits, in descending order.
	strays       [straysMax]id
	faults       int8 // that may still happen
	hasForgotten bool
	violation    id
}

type progress struct {
	point id // 0 once the actor has ended
	// since is the epoch of the actor's first call, or 0.
	since   id
	results round
	// isHedged says of each call of the round that it was sent twice.
	isHedged [keysMax]bool
	// isDenied says that the client was told that the actor's request never takes effect.
	isDenied bool
}

// An effect is what a call does at a key.
type effect struct {
	key, result id
	// commits says that the call has made its actor's request take effect.
	commits bool
}

type label struct {
	m      *model
	call   id
	action string
}

func (l label) String() string {
	if l.call == 0 {
		return l.action
	}
	c := l.m.calls.at(l.call)
	return fmt.Sprintf("%s: %v %s", l.m.actors[c.actor].name, c, l.action)
}

func (m *model) keyID(k key) id {
	return m.keys.add(fmt.Sprint(k.merged, string(causal.AppendObject(nil, k.object))), k)
}

func (m *model) callID(c call) id { return m.calls.add(fmt.Sprint(c.actor, c), c) }

func (m *model) resultID(r quorum.Result) id { return m.results.add(describe(r), r) }

func (m *model) explore() explore.Result {
	start := state{faults: m.faults}
	var first epoch
	for i, k := range keys {
		w := replica.Write{Key: k, Value: []byte("old")}
		if k == m.expired {
			w.Expiry = 1
		}
		var initial key
		if k != m.absent {
			initial, _ = initial.write(w)
		}
		start.keys[i], first.values[i] = m.keyID(initial), valueIn(initial.object.State())
	}
	start.epoch = m.epochs.add(first, first)
	for i := range m.actors {
		start.actors[i].point = m.pointAfter(arrival{actor: i})
	}
	return explore.Model[state, label]{Start: start, Steps: m.steps(), Check: m.check}.Explore(0)
}

func (m *model) steps() func(*state, func(label, *state)) {
	failure := m.resultID(quorum.Result{Err: replica.Errorf(replica.KindUnavailable, "not applied")})
	unknown := m.resultID(quorum.Result{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}})
	next := new(state)
	return func(s *state, yield func(label, *state)) {
		step := func(isPossible bool, faults int8, call id, action string, change func()) {
			if isPossible && s.faults >= faults {
				*next = *s
				next.faults -= faults
				change()
				yield(label{m, call, action}, next)
			}
		}
		for actor, p := range s.actors {
			if p.point == 0 || m.actors[actor].follows && s.actors[actor-1].point != 0 {
				continue
			}
			for i, c := range m.points.at(p.point).calls {
				if c == 0 || p.results[i] != 0 {
					continue
				}
				sent, isFirst := m.calls.at(c), !p.isHedged[i]
				if !isFirst && sent.is(replica.StepCommit) {
					c = m.repeated(c)
				}
				step(true, 0, c, "is answered", func() { m.answer(next, actor, i, m.take(next, c)) })
				step(isFirst, 1, c, "fails", func() { m.answer(next, actor, i, failure) })
				step(isFirst && !sent.isRead, 1, c, "has an unknown outcome", func() { next.stray(c); m.answer(next, actor, i, unknown) })
				step(isFirst && sent.Step != nil, 1, c, "is sent twice", func() { next.stray(c); next.actors[actor].isHedged[i] = true })
			}
		}
		for i, c := range s.strays {
			step(c != 0, 0, c, "arrives, and nobody waits", func() {
				copy(next.strays[i:], s.strays[i+1:])
				next.strays[straysMax-1] = 0
				m.take(next, c)
			})
		}
		for i, k := range keys {
			if k == m.forgets && !s.hasForgotten {
				after := m.effects.cached([2]id{s.keys[i]}, func() effect { return effect{key: m.keyID(m.keys.at(s.keys[i]).forgetful())} })
				step(after.key != s.keys[i], 0, 0, "a key forgets", func() { next.keys[i], next.hasForgotten = after.key, true })
			}
		}
	}
}

// repeated returns the call that quorum.Forward makes while an earlier copy of a commit may be applied.
func (m *model) repeated(commit id) id {
	c := m.calls.at(commit)
	c.Repeated = true
	return m.callID(c)
}

func (s *state) stray(call id) {
	if s.strays[straysMax-1] != 0 {
		panic("straysMax is too low")
	}
	s.strays[straysMax-1] = call
	slices.SortFunc(s.strays[:], func(a, b id) int { return int(b - a) })
}

// take has a call take effect, and returns its result.
func (m *model) take(s *state, callID id) (result id) {
	c := m.calls.at(callID)
	at := &s.keys[indexOf(c.Key)]
	e := m.effectOf(callID, *at)
	if p := &s.actors[c.actor]; p.since == 0 && p.point != 0 {
		p.since = s.epoch
	}
	if *at = e.key; e.commits {
		m.report(s, m.commit(s, c, m.results.at(e.result)))
	}
	return e.result
}

func (m *model) effectOf(callID, keyID id) effect {
	return m.effects.cached([2]id{keyID, callID}, func() effect {
		c, before := m.calls.at(callID), m.keys.at(keyID)
		after, r := m.bug.take(before, c)
		commits := !c.isRead && c.Step == nil && r.Err == nil && !c.KeepsRefusal // such a write only finds an earlier commit
		if was, is := before.ledger(), after.ledger(); c.is(replica.StepCommit) {
			commits = was.IntentOf(c.Step.Transaction.ID) != nil && is.IntentOf(c.Step.Transaction.ID) == nil
		}
		return effect{m.keyID(after), m.resultID(r), commits}
	})
}

// answer gives an actor the result of one call. After the last result of its round, the actor goes on.
func (m *model) answer(s *state, actor, call int, result id) {
	p := &s.actors[actor]
	p.results[call], p.isHedged[call] = result, false
	for i, c := range m.points.at(p.point).calls {
		if c != 0 && p.results[i] == 0 {
			return
		}
	}
	p.point, p.results = m.pointAfter(arrival{actor, p.point, p.results}), round{}
	at := m.points.at(p.point)
	for _, c := range at.posted {
		s.stray(c)
	}
	if at.calls == (round{}) {
		m.report(s, m.judge(s, actor, at.result, at.err))
		p.point, p.since = 0, 0
	}
}

func (m *model) report(s *state, err error) {
	if err != nil {
		s.violation = m.verdicts.add(err.Error(), err)
	}
}

func (m *model) check(s *state) error {
	if s.violation != 0 {
		return m.verdicts.at(s.violation)
	}
	return m.sweeps.cached(s.stored, func() error { return m.sweep(s.stored) })
}

// sweep checks what the sweep makes of the keys if all actors die now.
func (m *model) sweep(s stored) error {
	var now [keysMax]key
	for i := range now {
		now[i] = m.keys.at(s.keys[i])
	}
	host := &member{ask: func(calls []call) []quorum.Result {
		results := make([]quorum.Result, len(calls))
		for i, c := range calls {
			k := &now[indexOf(c.Key)]
			*k, results[i] = m.bug.take(*k, c)
		}
		return results
	}}
	if _, err := m.bug.run(sweeper(keys[:]...), host); err != nil {
		return err
	}
	for i, k := range now {
		if k.object.IsUnsettled() {
			return errors.New("the sweep leaves a ledger")
		}
		if got, want := valueIn(k.object.State()), m.epochs.at(s.epoch).values[i]; !got.shows(want) {
			return fmt.Errorf("after a sweep, %s has %v instead of %v", keys[i].Key, got, want)
		}
	}
	return nil
}
