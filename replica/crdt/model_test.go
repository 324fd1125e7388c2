package crdt_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// event is a change of one part, as the naive model has it: with all that was known where it
// was made.
type event struct {
	amount  int64 // of an increment
	value   byte  // that was assigned
	at      causal.HLC
	dot     causal.Dot
	removes history // what a removal, or a change that replaces, knew; nil for an increment
	removal bool
}

type history map[*event]bool

func (h history) with(events ...*event) history {
	out := maps.Clone(h)
	for _, e := range events {
		out[e] = true
	}
	return out
}

// live are the events that no other event of h removed.
func (h history) live() []*event {
	var out []*event
	for e := range h {
		gone := e.removal
		for other := range h {
			gone = gone || other.removes[e]
		}
		if !gone {
			out = append(out, e)
		}
	}
	return out
}

// replica is one owner of a part: what ringd keeps of it, beside the model.
type replica struct {
	actor   causal.Actor
	counter uint64
	object  causal.Object
	known   history
	// fallback: it holds the part for others, and forgets it with its actor.
	fallback bool
}

// change carries out a change as a coordinating vnode does.
func (r *replica) change(t *rapid.T, c crdt.Change, value []byte, at causal.HLC, e *event) {
	r.counter++
	dot := causal.Dot{Actor: r.actor, Counter: r.counter}
	stored, err := c.Value(r.object.Siblings, value)
	if c == crdt.Increment {
		stored, err = crdt.Added(r.object, 0, dot, value)
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx := causal.Context{Seen: r.object.Context}
	r.object = causal.Write(r.object.WithoutTombstones(), ctx, causal.Sibling{Dot: dot, Value: stored, ValueSize: len(stored), Time: at})
	e.dot, e.at = dot, at
	r.known = r.known.with(e)
}

// remove deletes what reader has read of the part; r coordinates, and may know less or more.
func (r *replica) remove(t *rapid.T, reader *replica, counter bool, at causal.HLC) {
	r.counter++
	dot := causal.Dot{Actor: r.actor, Counter: r.counter}
	s := causal.Sibling{Dot: dot, Tombstone: true, Time: at}
	ctx := causal.Context{Seen: reader.object.Context}
	if counter {
		read, err := crdt.SumOf(reader.object.Siblings)
		if err != nil {
			t.Fatal(err)
		}
		covered := slices.DeleteFunc(slices.Clone(r.object.Siblings), func(s causal.Sibling) bool { return !ctx.Covers(s.Dot) })
		if s.Value, err = crdt.Removed(covered, read.Append(nil)); err != nil {
			t.Fatal(err)
		}
		s.ValueSize = len(s.Value)
	}
	r.object = causal.Write(r.object, ctx, s)
	r.known = r.known.with(slices.Collect(maps.Keys(reader.known))...).with(&event{dot: dot, at: at, removal: true, removes: reader.known})
}

// run draws changes, removals, merges and, once all know the same and there is no value, the
// forgetting of what was deleted by one or the other; and has check compare after each. Beside
// three owners there is a fallback, which hands over what it has and forgets it.
func run(t *rapid.T, counter bool, change func(r *replica, at causal.HLC), check func(r *replica)) {
	replicas := []*replica{{actor: 1, known: history{}}, {actor: 2, known: history{}}, {actor: 3, known: history{}}, {actor: 4, known: history{}, fallback: true}}
	one := func(name string) *replica { return rapid.SampledFrom(replicas).Draw(t, name) }
	for i := range rapid.IntRange(1, 30).Draw(t, "steps") {
		r := one("at")
		switch rapid.IntRange(0, 7).Draw(t, "step") {
		case 0, 1, 2:
			change(r, causal.HLC(i+1))
		case 3:
			// A client removes what one replica told it, through another.
			r.remove(t, one("read at"), counter, causal.HLC(i+1))
		case 4, 5:
			from := one("from")
			r.object = causal.Merge(r.object, from.object)
			r.known = r.known.with(slices.Collect(maps.Keys(from.known))...)
		case 6:
			known := r.known
			if r.object.Live() || slices.ContainsFunc(replicas, func(o *replica) bool {
				return !o.fallback && !maps.Equal(o.known, known) || o.fallback && len(o.known) > 0
			}) {
				continue
			}
			r.object, r.known = causal.Object{}, history{}
		case 7:
			for _, o := range replicas[:3] {
				o.object = causal.Merge(o.object, replicas[3].object)
				o.known = o.known.with(slices.Collect(maps.Keys(replicas[3].known))...)
			}
			replicas[3] = &replica{actor: replicas[3].actor + 1, known: history{}, fallback: true}
		}
		check(r)
	}
	for _, r := range replicas {
		for _, from := range replicas {
			r.object = causal.Merge(r.object, from.object)
			r.known = r.known.with(slices.Collect(maps.Keys(from.known))...)
		}
		check(r)
	}
	for _, r := range replicas[1:] {
		if string(causal.AppendObject(nil, r.object)) != string(causal.AppendObject(nil, replicas[0].object)) {
			t.Fatalf("two have merged all, and differ: %+v and %+v", r.object, replicas[0].object)
		}
	}
}

// TestCounter: increments count once each, unless a removal saw them: not again when a counter
// is removed and incremented anew (riak_dt#98), and not twice off when two remove it at the same
// time (riak_dt#53).
func TestCounter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		run(t, true, func(r *replica, at causal.HLC) {
			n := rapid.Int64Range(-5, 5).Draw(t, "increment")
			r.change(t, crdt.Increment, crdt.AppendDelta(nil, n), at, &event{amount: n})
		}, func(r *replica) {
			var want int64
			for _, e := range r.known.live() {
				want += e.amount
			}
			sum, err := crdt.SumOf(r.object.Siblings)
			if err != nil || sum.Value() != want {
				t.Fatalf("it counts %d, %v, want %d: %+v", sum.Value(), err, want, r.object)
			}
		})
	})
}

// TestElement: an element is there if and only if one was added that no removal saw: merging
// adds nothing back (riak_dt#82, #93).
func TestElement(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		run(t, false, func(r *replica, at causal.HLC) {
			r.change(t, crdt.Assign, nil, at, &event{removes: r.known})
		}, func(r *replica) {
			if want := len(r.known.live()) > 0; r.object.Live() != want {
				t.Fatalf("it is there: %v, want %v: %+v", r.object.Live(), want, r.object)
			}
		})
	})
}

func TestRegisterAndFlag(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		run(t, false, func(r *replica, at causal.HLC) {
			value := rapid.SampledFrom([]byte{0, 1}).Draw(t, "value")
			r.change(t, crdt.Assign, []byte{value}, at, &event{value: value, removes: r.known})
		}, func(r *replica) {
			live := r.known.live()
			on, off := false, false
			var last *event
			for _, e := range live {
				on, off = on || e.value == 1, off || e.value == 0
				if last == nil || e.at > last.at {
					last = e
				}
			}
			if got := crdt.IsEnabled(r.object.Siblings, false); got != on {
				t.Fatalf("the flag is %v, want %v", got, on)
			}
			if got := crdt.IsEnabled(r.object.Siblings, true); got != (on && !off) {
				t.Fatalf("the flag, where disabling wins, is %v, want %v", got, on && !off)
			}
			if last != nil && crdt.Latest(r.object.Siblings)[0] != last.value {
				t.Fatalf("the register is %v, want %d", crdt.Latest(r.object.Siblings), last.value)
			}
		})
	})
}

// The trials of jepsen/diskfaults observe the first of these elements, and rely on exact estimates.
func TestSmallEstimatesAreExact(t *testing.T) {
	var elements [][]byte
	for n := range 500 {
		elements = append(elements, fmt.Append(nil, "element", n))
		sketch, err := crdt.Sketch(crdt.PrecisionDefault, elements)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := crdt.Cardinality([]causal.Sibling{{Value: sketch}}); err != nil || got != uint64(len(elements)) {
			t.Fatalf("%d elements are estimated as %d: %v", len(elements), got, err)
		}
	}
}

// TestHyperLogLog: the estimate depends on what was observed, and not on where, in which order
// or how often.
func TestHyperLogLog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		precision := rapid.IntRange(crdt.PrecisionMin, crdt.PrecisionMax).Draw(t, "precision")
		var all [][]byte
		run(t, false, func(r *replica, at causal.HLC) {
			var some [][]byte
			for range rapid.IntRange(1, 200).Draw(t, "elements") {
				some = append(some, fmt.Append(nil, rapid.IntRange(0, 500).Draw(t, "element")))
			}
			all = append(all, some...)
			sketch, err := crdt.Sketch(precision, some)
			if err != nil {
				t.Fatal(err)
			}
			r.change(t, crdt.Observe, sketch, at, new(event))
		}, func(r *replica) {
			if _, err := crdt.Cardinality(r.object.Siblings); err != nil {
				t.Fatal(err)
			}
		})
		one, err := crdt.Sketch(precision, all)
		if err != nil {
			t.Fatal(err)
		}
		var parts []causal.Sibling
		for i, some := range slices.Collect(slices.Chunk(all, 50)) {
			sketch, err := crdt.Sketch(precision, some)
			if err != nil {
				t.Fatal(err)
			}
			parts = append(parts, causal.Sibling{Dot: causal.Dot{Actor: causal.Actor(i + 1), Counter: 1}, Value: sketch})
		}
		want, err := crdt.Cardinality([]causal.Sibling{{Value: one}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := crdt.Cardinality(parts); err != nil || got != want {
			t.Fatalf("in parts there are %d, %v, at once %d", got, err, want)
		}
	})
}
