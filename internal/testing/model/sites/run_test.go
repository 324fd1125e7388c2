package sites_test

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

var (
	errLost    = errors.New("a vnode takes a value for replaced that no write has replaced")
	errRevived = errors.New("a vnode no longer knows that a value was replaced")
)

// run is the exploration of one scenario, with all rules or without one of them.
type run struct {
	scenario
	without rule
	// sayings has the names of the steps that begin a flow, for each link.
	sayings []saying

	// Of the state whose steps are being offered:
	from  *state
	next  state
	yield func(step, *state)
}

type saying struct{ follows, compares string }

// step names what a vnode does.
type step struct {
	does       string
	site       byte
	vnode, key uint8
	isOptional bool
}

const noKey = keysMax

func (s step) String() string {
	if s.key == noKey {
		return fmt.Sprintf("%c%d %s", s.site, s.vnode, s.does)
	}
	return fmt.Sprintf("%c%d %s (key %d)", s.site, s.vnode, s.does, s.key)
}

func (sc scenario) explore(without rule) explore.Result {
	r := &run{scenario: sc, without: without}
	for _, l := range sc.links {
		source := fmt.Sprintf("%c%d", sc.vnodes[l.source].site, l.source)
		r.sayings = append(r.sayings, saying{"begins to follow " + source, "begins to compare with " + source})
	}
	var start state
	for v := range sc.vnodes {
		start.vnodes[v].seen = allEntries // the logs are empty
	}
	return explore.Model[state, step]{
		Start: start, Steps: r.steps, Check: r.check, IsDone: r.isSettled, IsOptional: func(s step) bool { return s.isOptional },
	}.Explore(0)
}

func (r *run) keeps(ru rule) bool { return r.without != ru }

func (r *run) vnodeCount() uint8 { return uint8(len(r.vnodes)) }

func (r *run) steps(s *state, yield func(step, *state)) {
	r.from, r.yield = s, yield
	for v := range r.vnodeCount() {
		r.localSteps(s, v)
	}
	for i := range max(1, r.flows) {
		if s.flows[i].stage == 0 {
			r.beginFlows(i)
		} else {
			r.flowSteps(s, i)
		}
	}
}

// will offers a step that the sites can rely on.
func (r *run) will(does string, v, key uint8, change func(*state)) {
	r.offer(step{does, r.vnodes[v].site, v, key, false}, change)
}

// may offers a step that may never happen.
func (r *run) may(does string, v, key uint8, change func(*state)) {
	r.offer(step{does, r.vnodes[v].site, v, key, true}, change)
}

func (r *run) offer(label step, change func(*state)) {
	r.next = *r.from
	next := &r.next
	change(next)
	for v := range r.vnodeCount() {
		keys, at := r.vnodes[v].keys, &next.vnodes[v]
		next.hasRevived = next.hasRevived || next.hasLost == r.from.hasLost && !next.gone(v, keys).covers(r.from.gone(v, keys))
		for key := range at.imported {
			at.imported[key] &^= at.seen // so that states with the same known are one
		}
	}
	if !r.isCounter {
		clear(next.counts[:])
	}
	if *next != *r.from {
		r.yield(label, next)
	}
}

func (r *run) check(s *state) error {
	for v := range r.vnodeCount() {
		if !s.replaced.covers(s.gone(v, r.vnodes[v].keys)) {
			return errLost
		}
	}
	if s.hasRevived {
		return errRevived
	}
	return nil
}

// isSettled reports whether all vnodes have the right values, and no needless record. After a loss of data, equal values will do.
func (r *run) isSettled(s *state) bool {
	for v := range r.vnodeCount() {
		for key := range r.vnodes[v].keys.all {
			o := s.vnodes[v].objects[key]
			var isRight bool
			switch values := o.siblings & s.values; {
			case s.hasLost:
				isRight = values == s.vnodes[0].objects[key].siblings&s.values
			case r.isCounter:
				have, want := s.countOf(o.siblings), s.countOf(s.writesOf[key])
				isRight = have.added&^have.removed == want.added&^want.removed
			default:
				isRight = values == s.writesOf[key]&s.values&^s.replaced && (values != 0 || o.context == 0)
			}
			if !isRight {
				return false
			}
		}
	}
	return true
}
