package txn

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
)

// A value is what a key has. Its text is empty if the key has no value.
type value struct {
	text    string
	version causal.Ballot
}

func valueIn(s *causal.Sibling) value {
	if s == nil || s.Tombstone || s.Expired(timeOfDay.UnixMilli()) {
		return value{}
	}
	return value{string(s.Value), s.State.Version}
}

// shows reports whether v is what a client should see of want. A deletion has no version for a client.
func (v value) shows(want value) bool { return v == want || v.text == "" && want.text == "" }

func (v value) meets(c replica.KeyCondition) bool {
	switch c.Kind {
	case replica.IfVersion:
		return v.text != "" && v.version == c.Version
	case replica.IfValue:
		return v.text == string(c.Value)
	}
	return (v.text == "") == (c.Kind == replica.IfAbsent)
}

// An epoch is the time between two commits, with the values that the keys should have in it.
type epoch struct {
	before id  // 0 for the first epoch
	actor  int // whose commit has begun it
	values [keysMax]value
}

func (e epoch) breaks(c replica.KeyCondition) bool { return !e.values[indexOf(c.Key)].meets(c) }

// explains reports whether a request can begin in e, and return these states. After is the epoch in which it ends.
func (e epoch) explains(r *strict.Request, states []*causal.Sibling, after epoch) bool {
	for i, op := range r.Operations {
		k := indexOf(op.Key)
		if !op.IsGet {
			e.values[k] = after.values[k]
		}
		if !valueIn(states[i]).shows(e.values[k]) {
			return false
		}
	}
	return true
}

// epochsSince returns the epochs from the present one back to since. With 0, it returns all but the first.
func (m *model) epochsSince(s *state, since id) (all []epoch) {
	for i := s.epoch; i != 0; i = m.epochs.at(i).before {
		if all = append(all, m.epochs.at(i)); i == since {
			return all
		}
	}
	return all[:len(all)-1]
}

// commitOf returns the epoch that some attempt of a request has begun.
func (m *model) commitOf(s *state, r *strict.Request) (epoch, bool) {
	for _, e := range m.epochsSince(s, 0) {
		if m.actors[e.actor].request.ID == r.ID {
			return e, true
		}
	}
	return epoch{}, false
}

// commit begins a new epoch, because the call has made its actor's request take effect.
func (m *model) commit(s *state, c call, result quorum.Result) error {
	who, e := m.actors[c.actor], m.epochs.at(s.epoch)
	switch _, isTwice := m.commitOf(s, &who.request); {
	case isTwice:
		return fmt.Errorf("%s takes effect a second time", who.name)
	case s.actors[c.actor].isDenied:
		return fmt.Errorf("%s takes effect, although its client was told otherwise", who.name)
	case slices.ContainsFunc(who.request.Conditions, e.breaks):
		return fmt.Errorf("%s takes effect, although a condition fails", who.name)
	}
	var versions [keysMax]causal.Ballot
	if versions[indexOf(c.Key)] = register.Version(result.Context); c.Step != nil {
		for _, other := range c.Step.Others {
			versions[indexOf(other.Key)] = other.Ticket
		}
	}
	e.before, e.actor = s.epoch, c.actor
	for _, op := range who.request.Operations {
		if k := indexOf(op.Key); !op.IsGet {
			if versions[k] <= e.values[k].version {
				return fmt.Errorf("%s lowers the version of %s", who.name, op.Key.Key)
			}
			e.values[k] = value{string(op.Value), versions[k]}
		}
	}
	s.epoch = m.epochs.add(e, e)
	return nil
}

// judge checks the answer with which an actor has ended.
func (m *model) judge(s *state, actor int, result strict.Result, err error) error {
	r := &m.actors[actor].request
	committed, isCommitted := m.commitOf(s, r)
	during := m.epochsSince(s, s.actors[actor].since)
	switch {
	case len(r.Operations) == 0 || txn.MayBeApplied(err):
		return nil
	case err != nil || len(result.Failed) > 0:
		for _, i := range result.Failed {
			if !slices.ContainsFunc(during, func(e epoch) bool { return e.breaks(r.Conditions[i]) }) {
				return fmt.Errorf("condition %d is said to fail, but has held all the time", i)
			}
		}
		for i, other := range m.actors {
			if i == actor || (err == nil && r.Repeated || replica.IsFinal(err)) && other.request.ID == r.ID { // the refusal of a retry speaks for all attempts
				if s.actors[i].isDenied = true; isCommitted && committed.actor == i {
					return fmt.Errorf("%s has taken effect, but its client is told otherwise (%v)", other.name, err)
				}
			}
		}
		return nil
	case !slices.ContainsFunc(r.Operations, func(op replica.Operation) bool { return !op.IsGet }):
		if !slices.ContainsFunc(during, func(e epoch) bool {
			return !slices.ContainsFunc(r.Conditions, e.breaks) && e.explains(r, result.States, e)
		}) {
			return errors.New("a read returns what its keys have had at no moment")
		}
		return nil
	case !isCommitted:
		return errors.New("a request succeeds, but has not taken effect")
	case !result.IsReplay && !m.epochs.at(committed.before).explains(r, result.States, committed):
		return errors.New("a transaction returns what its keys have not had at its commit")
	}
	for _, op := range r.Operations {
		k := indexOf(op.Key)
		if l := m.keys.at(s.keys[k]).ledger(); len(l.Intents) > 0 && !op.IsGet && l.Intents[0].Ticket == committed.values[k].version {
			return fmt.Errorf("a request succeeds before %s has its value", op.Key.Key)
		}
	}
	return nil
}
