package causal_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

func TestShortenedContextCoversTheSameSiblings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var o causal.Object
		c := causal.Context{Absent: rapid.Bool().Draw(t, "absent")}
		for counter := range rapid.Uint64Range(1, 60).Draw(t, "writes") {
			var replaced causal.Context
			if rapid.IntRange(0, 4).Draw(t, "replaces all") == 0 {
				replaced.Seen = o.Context
			}
			dot := causal.Dot{Actor: causal.Actor(rapid.Uint64Range(1, 30).Draw(t, "actor")), Counter: counter + 1}
			o = causal.Write(o, replaced, causal.Sibling{Dot: dot})
			if counter == 0 || rapid.Bool().Draw(t, "is read") {
				c.Seen = o.Context
			}
		}
		short, err := open(seal(c.Shortened(o)))
		if err != nil || short.Empty() || short.Absent != c.Absent {
			t.Fatalf("%+v became %+v: %v", c, short, err)
		}
		if n := len(short.Seen) + len(short.Own); n > len(o.Siblings) || n > len(c.Seen) {
			t.Fatalf("%d entries for %d siblings, instead of %d", n, len(o.Siblings), len(c.Seen))
		}
		for _, s := range o.Siblings {
			if short.Covers(s.Dot) != c.Covers(s.Dot) {
				t.Fatalf("%+v and %+v differ about %v", c, short, s.Dot)
			}
		}
	})
}

func TestNamesUnknownWrite(t *testing.T) {
	c := causal.Context{Seen: vector(1, 5), Own: vector(1, 4, 2, 7, 3, 9)}
	for name, row := range map[string]struct {
		vectors []causal.Vector
		want    bool
	}{
		"one vector covers both": {[]causal.Vector{vector(2, 7, 3, 9)}, false},
		"each vector covers one": {[]causal.Vector{vector(2, 8), vector(3, 9)}, false},
		"the older is unknown":   {[]causal.Vector{vector(2, 6, 3, 9)}, true},
		"the newer is unknown":   {[]causal.Vector{vector(2, 7, 3, 8)}, true},
	} {
		if got := c.NamesUnknownWrite(row.vectors...); got != row.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
