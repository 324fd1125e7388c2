package model_test

import (
	"slices"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica/causal"
)

// seenAt returns the vector with which owner i filters incoming objects.
func (s *state) seenAt(ru rules, i int) causal.Vector {
	d := &s.owner[i].mem
	if absent := len(d.rec.Context) == 0; (absent && !ru.filterAbsent) || (!absent && !ru.filterPresent) {
		return nil
	}
	return d.allSeen()
}

// receive merges an object into the current state of owner i.
func (s *state) receive(ru rules, i int, obj causal.Object) {
	d := &s.owner[i].mem
	after, outcome := causal.Receive(d.rec, s.seenAt(ru, i), obj)
	if outcome == causal.Unchanged {
		return
	}
	if len(after.Siblings) == 0 && after.Forgettable(d.allSeen()) {
		after = causal.Object{}
	}
	d.rec = after
}

// coordinate applies a write at owner i. It returns the write's dot, and the object for the other owners.
func (s *state) coordinate(ru rules, i int, ctx causal.Vector, tombstone bool) (causal.Dot, causal.Object) {
	d := &s.owner[i].mem
	had := d.rec
	d.counter++
	dot := causal.Dot{Actor: d.actor, Counter: d.counter}
	before := d.rec
	if !tombstone {
		before = causal.Object{Context: before.Context, Siblings: slices.DeleteFunc(slices.Clone(before.Siblings), func(s causal.Sibling) bool { return s.Tombstone })}
	}
	d.rec = causal.Write(before, causal.Context{Seen: ctx}, causal.Sibling{Dot: dot, Tombstone: tombstone})
	d.rec = s.shed(ru, i, had, d.rec)
	return dot, d.rec
}

// shed returns after without the context entries that no owner needs.
func (s *state) shed(ru rules, i int, before, after causal.Object) causal.Object {
	r := &s.owner[i]
	if r.lost {
		return after
	}
	known := r.mem.allSeen()
	for j, peer := range r.peers {
		if j != i && ru.shedSeen {
			known = known.Meet(peer)
		}
	}
	now := causal.PastOf(before, known)
	if !ru.shedReplaced && now.IsCovered(known) {
		before.Siblings, now.Siblings = nil, nil
	}
	for _, past := range []*causal.Past{r.past, &now} {
		if past == nil {
			continue
		}
		p := *past
		if !ru.shedKnown {
			p.Siblings = nil
		}
		after = causal.Shed(p, before, after, known)
	}
	if r.past == nil {
		r.past = &now
	}
	return after
}

func (s *state) sync(i int) {
	r := &s.owner[i]
	r.dur = r.mem
	for _, w := range []*write{&s.deleted, &s.second, &s.third} {
		if w.dot.Counter > 0 && r.dur.rec.Context.Join(r.dur.allSeen()).Covers(w.dot) {
			w.by[i] = true
		}
	}
}

func (r replica) unsynced() bool {
	m, d := r.mem, r.dur
	return m.counter != d.counter || !m.seen.Equal(d.seen) || m.rec.Digest() != d.rec.Digest()
}

// newIncarnation restarts owner i after a crash, or with an empty disk.
func (s *state) newIncarnation(ru rules, i int, wiped bool) {
	r := &s.owner[i]
	r.incarnations++
	r.peers, r.sources, r.past = [owners]causal.Vector{}, [owners]bool{}, nil
	d := r.dur
	d.seen = d.allSeen() // the counter is durable with its dots
	if wiped {
		d.rec, r.lost = causal.Object{}, true
		if ru.emptied {
			d.seen = nil
		} else {
			r.lost = false
		}
	}
	d.actor, d.counter = causal.Actor(100*(i+1)+r.incarnations), 0
	r.mem, r.dur = d, d
	if s.session.on && (s.session.a == i || s.session.b == i) {
		s.session = session{}
	}
}

// capture begins a comparison, and notes the seen vectors of both owners.
func (s *state) capture(ru rules, a, b int) {
	s.session = session{on: true, a: a, b: b}
	for n, i := range []int{a, b} {
		r := s.owner[i]
		s.session.incarnations[n], s.session.complete[n] = r.incarnations, !r.lost
		s.session.seen[n] = r.dur.allSeen()
		if !ru.durableOnly {
			s.session.seen[n] = r.mem.allSeen()
		}
	}
}

// exchange gives each side what it lacks.
func (s *state) exchange(ru rules) (sent int) {
	x := &s.session
	side := func(i int) handoff.Side {
		return handoff.Side{Object: s.owner[i].mem.rec, Seen: s.owner[i].mem.allSeen()}
	}
	a, b := side(x.a), side(x.b)
	toA, toB := handoff.Compare(a, b)
	if !ru.filterAbsent || !ru.filterPresent {
		toA = s.changes(ru, x.a, b.Object.Vouch(b.Seen, a.Object))
		toB = s.changes(ru, x.b, a.Object.Vouch(a.Seen, b.Object))
	}
	if toA {
		s.receive(ru, x.a, b.Object.Vouch(b.Seen, a.Object))
		sent++
	}
	if toB {
		s.receive(ru, x.b, a.Object.Vouch(a.Seen, b.Object))
		sent++
	}
	x.exchanged = true
	return sent
}

// changes reports whether an object would change the record of owner i.
func (s *state) changes(ru rules, i int, obj causal.Object) bool {
	_, outcome := causal.Receive(s.owner[i].mem.rec, s.seenAt(ru, i), obj)
	return outcome != causal.Unchanged
}

// reap has an owner forget the key.
func (s *state) reap(i int) {
	s.owner[i].mem.rec = causal.Object{}
	s.forgotten = true
}

// adopt adds the other side's seen vector to that of side n.
func (s *state) adopt(ru rules, n int) {
	x := &s.session
	to, from := x.a, x.b
	if n == 1 {
		to, from = from, to
	}
	r := &s.owner[to]
	seen := x.seen[1-n]
	if !ru.captureFirst {
		seen = s.owner[from].dur.allSeen()
	}
	if !ru.dataFirst {
		r.dur.seen = r.dur.seen.Join(seen)
	} else {
		// The merged objects are durable before the seen vector arrives.
		s.sync(to)
	}
	r.mem.seen = r.mem.seen.Join(seen)
	r.peers[from] = seen
	if ru.dataFirst {
		s.sync(to)
	}
	if r.lost && x.complete[1-n] {
		r.sources[from] = true
		got := 0
		for _, is := range r.sources {
			if is {
				got++
			}
		}
		r.lost = got < owners-1
	}
	if x.adopted[n] = true; x.adopted[1-n] {
		s.session = session{}
	}
}

// mayReap reports whether owner i may forget the key now.
func (s *state) mayReap(ru rules, i int) bool {
	r := s.owner[i]
	if r.lost || len(r.mem.rec.Context) == 0 || !r.mem.rec.Forgettable(r.mem.allSeen()) {
		return false
	}
	seen := 0
	for j, peer := range r.peers {
		if j != i && peer.Dominates(r.mem.rec.Context) {
			seen++
		}
	}
	return seen == owners-1 || (!ru.allOwners && seen > 0)
}

// judge returns the result of a read with two answers.
func judge(ru rules, a, b causal.Object, seenA, seenB causal.Vector) causal.Object {
	if ru.seenInReads {
		a.Context, b.Context = a.Context.Join(seenA), b.Context.Join(seenB)
	}
	return causal.Merge(a, b)
}
