package crdt

import (
	"math/big"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

func TestRestoresCountOnce(t *testing.T) {
	restored := func(s Sum, total int64, at int64) Sum {
		out, err := s.Restored(big.NewInt(total), time.Unix(at, 0))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	counted := Sum{}.Add(causal.Dot{Actor: 7, Counter: 1}, 40)
	first := restored(nil, 100, 1000)
	for name, c := range map[string]struct {
		sum  Sum
		want int64
	}{
		"two attempts, hours apart, that did not see each other": {first.Join(restored(nil, 100, 90_000)), 100},
		"an owner remembers the removal of an earlier restore":   {first.Remove().Join(restored(nil, 100, 2000)), 100},
		"the clock went back":                    {first.Remove().Join(restored(first.Remove(), 70, 0)), 70},
		"a concurrent increment stays":           {restored(counted, 100, 1000).Join(counted.Add(causal.Dot{Actor: 7, Counter: 2}, 5)), 105},
		"the lowest count takes several tallies": {restored(first, -1<<63, 0), -1 << 63},
		"a small count replaces a large one":     {restored(restored(nil, 1<<63-1, 0), 0, 0), 0},
	} {
		if got, err := DecodeSum(c.sum.Append(nil)); err != nil || got.Total().Cmp(big.NewInt(c.want)) != 0 {
			t.Errorf("%s: %v, %v; want %d", name, got.Total(), err, c.want)
		}
	}
	if _, err := first.Restored(new(big.Int).Lsh(big.NewInt(1), restoredBitsMax), time.Unix(0, 0)); err == nil {
		t.Error("a count above the limit was restored")
	}
}

// A sketch comes from a client when it is restored. If it is accepted, it must stay usable.
func TestChangedSketchesAreRefusedOrUsable(t *testing.T) {
	const precision = 6
	for _, n := range []int{3, 200} { // sparse and dense
		var elements [][]byte
		for i := range n {
			elements = append(elements, []byte{byte(i)})
		}
		sketch, err := Sketch(precision, elements)
		if err != nil {
			t.Fatal(err)
		}
		for i := range len(sketch) * 256 {
			changed := append([]byte(nil), sketch...)
			if changed[i/256] ^= byte(i); byte(i) == 0 {
				changed = changed[:i/256]
			}
			accepted, err := JoinedSketch(precision, []causal.Sibling{{Value: changed}})
			if err != nil {
				continue
			}
			if _, err := Cardinality([]causal.Sibling{{Value: accepted}, {Value: sketch}}); err != nil {
				t.Fatalf("%x was accepted, and then: %v", changed, err)
			}
		}
	}
}
