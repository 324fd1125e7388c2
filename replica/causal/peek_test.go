package causal_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

func TestPeekAgreesWithTheObject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := drawObject.Draw(t, "object")
		if rapid.Bool().Draw(t, "at most one sibling") {
			o.Siblings = o.Siblings[:min(1, len(o.Siblings))]
		}
		if rapid.IntRange(0, 3).Draw(t, "spent") == 0 {
			o.Spent = []causal.RequestID{request(9)}
		}
		encoded := causal.AppendObject(nil, must(t, o))
		var want causal.Summary
		if len(o.Siblings) > 0 {
			isSpecial := func(s causal.Sibling) bool { return s.Tombstone || s.Apart }
			want = causal.Summary{Digest: o.Digest(), IsPlain: !slices.ContainsFunc(o.Siblings, isSpecial) && o.Spent == nil}
		}
		if got, ok := causal.Peek(encoded); got != want || ok != (len(o.Siblings) > 0) {
			t.Fatalf("got %+v, %v, want %+v", got, ok, want)
		}
		at := rapid.IntRange(0, len(encoded)-1).Draw(t, "damaged byte")
		if _, ok := causal.Peek(encoded[:at]); ok {
			t.Fatal("a truncated object has a summary")
		}
		encoded[at] ^= 1
		if _, ok := causal.Peek(encoded); ok {
			t.Fatal("a damaged object has a summary")
		}
	})
}

func TestPeekAllocatesNothing(t *testing.T) {
	d := causal.Dot{Actor: 1, Counter: 1}
	encoded := causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, siblingOf(d, false)))
	if n := testing.AllocsPerRun(10, func() { causal.Peek(encoded) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
