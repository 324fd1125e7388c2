package replica

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/ring"
)

// Whatever the counts are, reads that overlapped the writes still do, with every number of owners on the way.
func TestWidenedKeepsOverlaps(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		before := NewBucketType("t", rapid.IntRange(1, 5).Draw(rt, "n"))
		counts := []Count{None, Quorum, All, 1, 2, 3, 4, 5}[:3+before.N]
		needed, optional := rapid.SampledFrom(counts[1:]), rapid.SampledFrom(counts)
		before.R, before.W = needed.Draw(rt, "r"), needed.Draw(rt, "w")
		before.PR, before.PW, before.DW = optional.Draw(rt, "pr"), optional.Draw(rt, "pw"), optional.Draw(rt, "dw")
		after, was := before.Widened(before.N+3), before.quorumsWith(before.N)
		if was.R+was.W <= was.N && (after.R != before.R || after.W != before.W) {
			rt.Fatalf("needlessly changed to %+v", after)
		}
		for n := before.N; n <= after.N; n++ {
			if is := after.quorumsWith(n); was.R+was.W > was.N && is.R+is.W <= n || was.PR+was.PW > was.N && is.PR+is.PW <= n {
				rt.Fatalf("reads miss writes with %+v", is)
			}
		}
	})
}

// Each n has a class of its own, and keeps it through further raises.
func TestClassesKeepTheirNumbers(t *testing.T) {
	for first := 1; first < ring.ReplicasMax; first++ {
		for replicas := first; replicas < ring.ReplicasMax; replicas++ {
			c, raised := Classes{first, replicas}, Classes{first, replicas + 1}
			for n := 1; n <= replicas+1; n++ {
				of := BucketType{N: min(n, replicas), Everywhere: n > replicas}
				class := c.Of(of)
				if of.N == replicas {
					of = of.Widened(replicas + 1)
				}
				if class > c.Count() || c.Slots(class) != n || raised.Of(of) != class || first == replicas && class != n {
					t.Fatalf("%+v: n=%d has class %d in %d slots, and class %d after a raise", c, n, class, c.Slots(class), raised.Of(of))
				}
			}
		}
	}
}
