package crdt_test

import (
	"math"
	"math/big"
	"testing"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// TestCounterOfTwoActors: one actor adds what the other subtracts, and both sums are larger than an int64 can
// hold. The count is right at any time, also after a removal.
func TestCounterOfTwoActors(t *testing.T) {
	var sum crdt.Sum
	want := new(big.Int)
	for i := range 1000 {
		d := causal.Dot{Actor: causal.Actor(1 + i%2), Counter: uint64(i + 1)}
		delta := int64(crdt.DeltaMax)
		if i%2 == 1 {
			delta = -delta
		}
		if i == 333 {
			sum, want = sum.Remove(), new(big.Int)
		}
		sum = sum.Add(d, delta)
		want.Add(want, big.NewInt(delta))
		read, err := crdt.DecodeSum(sum.Append(nil))
		if err != nil || read.Total().Cmp(want) != 0 {
			t.Fatalf("after %d increments it is at %v, %v; want %v", i+1, read.Total(), err, want)
		}
		if i == 500 {
			sum = sum.Join(crdt.Sum{}.Add(causal.Dot{Actor: 1, Counter: 1}, crdt.DeltaMax)) // an old message
		}
	}
	if len(sum) > 2*(1+1000/2/127+1) {
		t.Errorf("it has %d tallies", len(sum))
	}
}

// TestTalliesDontOverflow tries every short sequence of removals and of increments that fill a tally.
func TestTalliesDontOverflow(t *testing.T) {
	var try func(sum crdt.Sum, want *big.Int, step uint64)
	try = func(sum crdt.Sum, want *big.Int, step uint64) {
		if sum.Total().Cmp(want) != 0 {
			t.Fatalf("%+v counts %v, want %v", sum, sum.Total(), want)
		}
		if step > 6 {
			return
		}
		try(sum.Remove(), new(big.Int), step+1)
		for _, delta := range []int64{math.MaxInt64 / 2, -math.MaxInt64 / 2, -1} {
			try(sum.Add(causal.Dot{Actor: 1, Counter: step}, delta), new(big.Int).Add(want, big.NewInt(delta)), step+1)
		}
	}
	try(nil, new(big.Int), 1)
}
