package vnode_test

import (
	"math"
	"math/big"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// increment adds to the counter, exactly once or not, and reports whether the vnode accepted that.
func (b *bench) increment(delta int64, once bool) bool {
	b.t.Helper()
	b.now = b.now.Add(time.Second)
	w := replica.Write{Key: counterPart(crdt.Part{}), Change: crdt.Increment, Value: crdt.AppendDelta(nil, delta)}
	if once {
		w.Request, w.Once, w.Change = causal.NewRequestID(b.now, [10]byte{}), true, crdt.Assign
		w.Key = counterPart(crdt.Record(w.Request))
	}
	switch a := b.ask(request("increment", replica.Coordinate{Write: w})).(type) {
	case replica.Committed:
		return true
	case replica.Failure:
		if a.Err.Kind != replica.KindInvalid || a.Err.MaybeApplied {
			b.t.Fatalf("an increment by %d is answered %+v", delta, a.Err)
		}
		return false
	default:
		b.t.Fatalf("an increment by %d is answered %#v", delta, a)
		return false
	}
}

// total returns the value of the counter.
func (b *bench) total() *big.Int {
	b.t.Helper()
	a := b.ask(request("read", replica.Parts{Key: replica.Key{Type: "counters", Bucket: "b", Key: string(crdt.AppendObject(nil, "n"))}})).(replica.PartsAnswer)
	var records crdt.Records
	total := new(big.Int)
	for i, name := range a.Names {
		o, err := causal.DecodeObject(a.Objects[i])
		if err != nil {
			b.t.Fatal(err)
		}
		_, part, _ := crdt.CutObject(name)
		if part != "" {
			err = records.Add(part, o.Siblings)
		} else {
			var sum crdt.Sum
			sum, err = crdt.SumOf(o.Siblings)
			total.Add(total, sum.Total())
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
	return total.Add(total, records.Total())
}

// TestCounterKeepsToItsRange: an increment that would take the counter out of its range is refused and has no effect.
// Others still count.
func TestCounterKeepsToItsRange(t *testing.T) {
	for _, c := range []struct {
		name string
		sign int64
		once func(i int) bool
		most *big.Int
	}{
		{"upwards", 1, func(int) bool { return false }, big.NewInt(math.MaxInt64)},
		{"downwards", -1, func(int) bool { return false }, big.NewInt(math.MinInt64)},
		{"exactly once", 1, func(int) bool { return true }, big.NewInt(1 << 62)},
		{"exactly once, downwards", -1, func(int) bool { return true }, big.NewInt(-1 << 62)},
		{"in both ways", 1, func(i int) bool { return i%3 == 0 }, big.NewInt(math.MaxInt64)},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t)
			want, refused := new(big.Int), 0
			for i := range 300 {
				delta := c.sign * crdt.DeltaMax
				if b.increment(delta, c.once(i)) {
					want.Add(want, big.NewInt(delta))
				} else {
					refused++
				}
				if i%20 == 0 && b.total().Cmp(want) != 0 {
					t.Fatalf("after %d increments it is at %v, want %v", i+1, b.total(), want)
				}
			}
			if got := b.total(); got.Cmp(want) != 0 || got.CmpAbs(c.most) > 0 || refused == 0 {
				t.Fatalf("it is at %v, want %v and at most %v; %d increments were refused", got, want, c.most, refused)
			}
			if room := new(big.Int).Sub(c.most, want); room.CmpAbs(big.NewInt(crdt.DeltaMax)) > 0 {
				t.Errorf("increments are refused at %v, %v before the end", want, room)
			}
			if !b.increment(-c.sign*crdt.DeltaMax, c.once(0)) {
				t.Error("it can't go back")
			}
		})
	}
}

// TestCounterGoesOnAfterItWasRemoved removes a counter again and again. What it counted before does not use up its range.
func TestCounterGoesOnAfterItWasRemoved(t *testing.T) {
	b := newBench(t)
	for incarnation := range 5 {
		for range 200 {
			if !b.increment(crdt.DeltaMax, false) {
				t.Fatalf("an increment is refused at %v, in incarnation %d", b.total(), incarnation)
			}
		}
		if got := b.total(); got.Cmp(big.NewInt(200*crdt.DeltaMax)) != 0 {
			t.Fatalf("it is at %v, want %d, in incarnation %d", got, int64(200*crdt.DeltaMax), incarnation)
		}
		k := counterPart(crdt.Part{})
		read := b.ask(request("read", replica.Read{Key: k, Full: true})).(replica.ReadAnswer)
		removal := replica.Write{Key: k, Delete: true, Change: crdt.Increment, Context: causal.Context{Seen: read.Context}}
		if _, ok := b.ask(request("remove", replica.Coordinate{Write: removal})).(replica.Committed); !ok {
			t.Fatal("it can't be removed")
		}
	}
}

// TestLargeRecordsAreSummedUp folds increments whose sum does not always fit into an int64.
func TestLargeRecordsAreSummedUp(t *testing.T) {
	b := newBench(t)
	for i := range 200 {
		b.increment([]int64{crdt.DeltaMax, -crdt.DeltaMax}[i/100], true)
	}
	before := b.total()
	b.now = b.now.Add(2 * window)
	b.reapPage(replica.Reap{Limit: 1000})
	b.reapPage(replica.Reap{Limit: 1000})
	if got := b.total(); got.Cmp(before) != 0 {
		t.Errorf("it is at %v after its increments were folded, and was at %v before", got, before)
	}
}
