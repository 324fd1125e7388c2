package replica

import (
	"testing"

	"github.com/ringd/ringd/ring"
)

// Whatever the counts are, reads that overlapped the writes still do, with every number of owners on the way.
func TestWidenedKeepsOverlaps(t *testing.T) {
	counts := []Count{Quorum, All, 1, 2, 3, 4, 5}
	for from := 1; from <= 5; from++ {
		for _, r := range counts[:2+from] {
			for _, w := range counts[:2+from] {
				before := NewBucketType("t", from)
				before.R, before.W = r, w
				after, overlapped := before.Widened(from+3), r.Resolve(from)+w.Resolve(from) > from
				if (!overlapped || r < Unset && w < Unset) && (after.R != r || after.W != w) {
					t.Errorf("n=%d r=%v w=%v needlessly became r=%v w=%v", from, r, w, after.R, after.W)
				}
				for n := from; overlapped && n <= after.N; n++ {
					if after.R.Resolve(n)+after.W.Resolve(n) <= n || after.R.Resolve(from)+w.Resolve(from) <= from {
						t.Errorf("n=%d r=%v w=%v became r=%v w=%v, which misses writes with %d owners", from, r, w, after.R, after.W, n)
					}
				}
			}
		}
	}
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
