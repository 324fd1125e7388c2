package crdt_test

import (
	"testing"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// TestCounterThatOneOwnerForgot: a counter was removed, and one owner has forgotten that before
// the other. What is added then counts at both, and goes on doing so.
func TestCounterThatOneOwnerForgot(t *testing.T) {
	add := func(o causal.Object, d causal.Dot, n int64) causal.Object {
		value, err := crdt.Added(o, 0, d, crdt.AppendDelta(nil, n))
		if err != nil {
			t.Fatal(err)
		}
		return causal.Write(o.WithoutTombstones(), causal.Context{Seen: o.Context}, causal.Sibling{Dot: d, Value: value, ValueSize: len(value)})
	}
	is := func(who string, o causal.Object, want int64) {
		t.Helper()
		sum, err := crdt.SumOf(o.Siblings)
		if err != nil || sum.Value() != want {
			t.Errorf("%s counts %d, %v, want %d", who, sum.Value(), err, want)
		}
	}
	a, b := causal.Actor(1), causal.Actor(2)
	late := add(causal.Object{}, causal.Dot{Actor: a, Counter: 5}, 10)
	removed, err := crdt.Removed(late.Siblings, nil)
	if err != nil {
		t.Fatal(err)
	}
	late = causal.Write(late, causal.Context{Seen: late.Context}, causal.Sibling{
		Dot: causal.Dot{Actor: b, Counter: 3}, Tombstone: true, Value: removed, ValueSize: len(removed),
	})
	seen := causal.Vector{{Actor: a, Counter: 8}, {Actor: b, Counter: 3}}

	early := add(causal.Object{}, causal.Dot{Actor: a, Counter: 9}, 1)
	late, _ = causal.Receive(late, seen, early)
	is("who forgot it later", late, 1)
	late = add(late, causal.Dot{Actor: b, Counter: 4}, 1)
	early, _ = causal.Receive(early, seen, late)
	is("who forgot it first", early, 2)
}
