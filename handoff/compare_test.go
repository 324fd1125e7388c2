package handoff

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/replica/causal"
	"pgregory.net/rapid"
)

// TestComparisonsEnd: two owners agree on a key once each has merged what it lacked. This holds for every
// combination of values, replaced writes and spent requests. Otherwise, each comparison would send the key
// again.
func TestComparisonsEnd(t *testing.T) {
	actor := rapid.SampledFrom([]causal.Actor{1, 2, 3, 4, 5, 6})
	vector := func(t *rapid.T, name string) causal.Vector {
		var v causal.Vector
		for a, n := range rapid.MapOfN(actor, rapid.Uint64Range(1, 4), 0, 6).Draw(t, name) {
			v = v.With(causal.Dot{Actor: a, Counter: n})
		}
		return v
	}
	spent := rapid.Custom(func(t *rapid.T) []causal.RequestID {
		numbers := rapid.SliceOfNDistinct(rapid.Byte(), 0, 4, rapid.ID[byte]).Draw(t, "requests")
		slices.Sort(numbers)
		ids := make([]causal.RequestID, len(numbers))
		for i, n := range numbers {
			ids[i] = causal.RequestID{15: n}
		}
		return ids
	})
	rapid.Check(t, func(t *rapid.T) {
		// All writes that there ever were, and those of them that nothing replaced.
		all := vector(t, "all")
		var live []causal.Sibling
		for _, e := range all {
			if rapid.Bool().Draw(t, "live") {
				live = append(live, causal.Sibling{Dot: causal.Dot(e), Tombstone: rapid.IntRange(0, 3).Draw(t, "deleted") == 0})
			}
		}
		side := func(name string) Side {
			s := Side{Seen: vector(t, name+" has seen")}
			if rapid.Bool().Draw(t, name+" has seen all") {
				s.Seen = s.Seen.Join(all)
			}
			// An owner has the siblings that it has seen, and maybe others. Its context may lack entries
			// that it has seen.
			for _, x := range live {
				if s.Seen.Covers(x.Dot) || rapid.Bool().Draw(t, name+" has") {
					s.Object.Siblings = append(s.Object.Siblings, x)
					s.Object.Context = s.Object.Context.With(x.Dot)
				}
			}
			for _, e := range all {
				replaced := !slices.ContainsFunc(live, func(x causal.Sibling) bool { return x.Dot.Actor == e.Actor })
				if replaced && rapid.Bool().Draw(t, name+" remembers") {
					s.Object.Context = s.Object.Context.With(causal.Dot(e))
				}
			}
			s.Object.Spent = spent.Draw(t, name+" knows")
			return s
		}
		a, b := side("a"), side("b")
		const rounds = 3
		for range rounds {
			toA, toB := Compare(a, b)
			if !toA && !toB {
				return
			}
			forA, forB := b.Object.Vouch(b.Seen, a.Object), a.Object.Vouch(a.Seen, b.Object)
			if toA {
				a.Object, _ = causal.Receive(a.Object, a.Seen, forA)
			}
			if toB {
				b.Object, _ = causal.Receive(b.Object, b.Seen, forB)
			}
		}
		t.Fatalf("after %d comparisons they still differ:\n%+v\n%+v", rounds, a, b)
	})
}
