package model_test

import (
	"fmt"

	"github.com/ringd/ringd/replica/causal"
)

// step is one thing that may happen.
type step struct {
	name string
	do   func(s *state)
}

// steps returns all steps that are possible in s.
func (sc scenario) steps(ru rules, s *state) []step {
	var out []step
	add := func(do func(s *state), format string, args ...any) {
		out = append(out, step{fmt.Sprintf(format, args...), do})
	}
	send := func(s *state, from int, obj causal.Object) {
		if sc.quiet {
			return
		}
		for i := range s.owner {
			if i != from {
				s.flight = append(s.flight, message{i, obj})
			}
		}
	}
	if at := sc.deleteAt; at >= 0 && s.deleted.dot.Counter == 0 && !s.owner[at].lost {
		add(func(s *state) {
			var obj causal.Object
			s.deleted.dot, obj = s.coordinate(ru, at, causal.Vector{}.With(s.first.dot), !sc.replaced)
			send(s, at, obj)
		}, "delete at %d", at)
	}
	if at := sc.writeAt; at >= 0 && s.second.dot.Counter == 0 && (s.deleted.dot.Counter > 0 || sc.deleteAt < 0) {
		add(func(s *state) {
			var obj causal.Object
			var ctx causal.Vector
			if sc.replaced {
				ctx = ctx.With(s.first.dot).With(s.deleted.dot)
			}
			s.second.dot, obj = s.coordinate(ru, at, ctx, false)
			send(s, at, obj)
		}, "write at %d", at)
	}
	if sc.again && s.third.dot.Counter == 0 && s.second.dot.Counter > 0 && !s.owner[sc.writeAt].lost {
		add(func(s *state) {
			var obj causal.Object
			s.third.dot, obj = s.coordinate(ru, sc.writeAt, causal.Vector{}.With(s.first.dot).With(s.deleted.dot).With(s.second.dot), false)
			send(s, sc.writeAt, obj)
		}, "write again at %d", sc.writeAt)
	}
	for n, m := range s.flight {
		take := func(s *state) { s.flight = append(s.flight[:n:n], s.flight[n+1:]...) }
		add(func(s *state) { take(s); s.receive(ru, m.to, m.obj) }, "message to %d", m.to)
		if sc.hints && m.to == 2 {
			add(func(s *state) {
				take(s)
				s.hint.obj = causal.Merge(s.hint.obj, m.obj)
				if m.obj.Context.Covers(s.second.dot) && s.second.dot.Counter > 0 {
					s.second.hinted = true
				}
			}, "hint for %d", m.to)
		}
	}
	if len(s.hint.obj.Context) > 0 && s.hint.sent == 0 {
		add(func(s *state) { s.hint.sent = s.hint.obj.Digest(); s.receive(ru, 2, s.hint.obj); s.hint.acks = true }, "hint delivered")
	}
	if s.hint.acks {
		add(func(s *state) {
			if !ru.compareAndDelete || s.hint.obj.Digest() == s.hint.sent {
				s.hint.obj = causal.Object{}
			}
			s.hint.sent, s.hint.acks = 0, false
		}, "hint acknowledged")
	}
	for i, r := range s.owner {
		if i == sc.lazy {
			if r.unsynced() {
				add(func(s *state) { s.sync(i) }, "sync of %d", i)
			}
			if s.failures > 0 {
				add(func(s *state) { s.failures--; s.newIncarnation(ru, i, false) }, "crash of %d", i)
			}
		}
		if i == sc.wipe && s.failures > 0 && s.deleted.strict() == (sc.deleteAt >= 0) {
			add(func(s *state) { s.failures--; s.newIncarnation(ru, i, true) }, "wipe of %d", i)
		}
		if s.mayReap(ru, i) {
			add(func(s *state) { s.reap(i) }, "reaping at %d", i)
		}
	}
	switch x := s.session; {
	case !x.on:
		pairs := sc.pairs
		if pairs == nil {
			pairs = allPairs
		}
		for _, pair := range pairs {
			add(func(s *state) { s.capture(ru, pair[0], pair[1]) }, "capture %v", pair)
		}
	case !x.exchanged:
		add(func(s *state) { s.exchange(ru) }, "exchange %d %d", x.a, x.b)
	default:
		for n, i := range []int{x.a, x.b} {
			if !x.adopted[n] {
				add(func(s *state) { s.adopt(ru, n) }, "adopt at %d", i)
			}
		}
		if sc.abandon {
			add(func(s *state) { s.session = session{} }, "end of the session")
		}
	}
	if sc.reads {
		sc.addReads(ru, s, add)
	}
	return out
}

func (sc scenario) addReads(ru rules, s *state, add func(func(*state), string, ...any)) {
	for i, r := range s.owner {
		if r.lost {
			continue
		}
		switch {
		case !s.read.on && (s.deleted.strict() || s.second.strict()):
			add(func(s *state) {
				d := s.owner[i].dur
				s.read = pendingRead{on: true, from: i, obj: d.rec, seen: d.allSeen(), gone: s.deleted.strict(), must: s.second.strict(), last: s.third.strict()}
			}, "read at %d", i)
		case s.read.on && s.read.from != i:
			add(func(s *state) {
				d := s.owner[i].dur
				s.read.obj = judge(ru, s.read.obj, d.rec, s.read.seen, d.allSeen())
				s.read.from = -1
			}, "read at %d, too", i)
		}
	}
}

// syncPrompt syncs all owners except the lazy one.
func (sc scenario) syncPrompt(s *state) {
	for i := range s.owner {
		if i != sc.lazy {
			s.sync(i)
		}
	}
}
