package crdt_test

import (
	"errors"
	"math"
	"math/big"
	"slices"
	"testing"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

func errorOf[T any](_ T, err error) error { return err }

func counterWith(actor causal.Actor, count int64) causal.Sibling {
	return causal.Sibling{Value: crdt.Sum{}.Add(causal.Dot{Actor: actor, Counter: 1}, count).Append(nil)}
}

// TestResetCountsStayAway checks that a count which expired or was removed does not come back with a late copy.
func TestResetCountsStayAway(t *testing.T) {
	stored, read, concurrent := []causal.Sibling{counterWith(1, 1000)}, counterWith(2, 100), counterWith(3, 10)
	dot := causal.Dot{Actor: 1, Counter: 2}
	count := func(value []byte, err error) int64 {
		sum, sumErr := crdt.SumOf([]causal.Sibling{stored[0], {Value: value}, read, concurrent})
		if err := errors.Join(err, sumErr); err != nil {
			t.Fatal(err)
		}
		return sum.Value()
	}
	if got := count(crdt.Added(causal.Object{Siblings: stored}, 0, dot, increment(1).Value)); got != 1111 {
		t.Errorf("incremented: got %d, want 1111", got)
	}
	if got := count(crdt.Removed(stored, read.Value)); got != 10 {
		t.Errorf("removed: got %d, want only the concurrent 10", got)
	}
}

// TestSumsAreValues checks that no operation changes the sum that it is called on.
func TestSumsAreValues(t *testing.T) {
	sum := crdt.Sum{{Actor: 1, From: 1, At: 1, Sum: 5}}
	before := slices.Clone(sum)
	sum.Join(sum.Add(causal.Dot{Actor: 1, Counter: 2}, 1))
	sum.Remove()
	if !slices.Equal(sum, before) {
		t.Errorf("%v became %v", before, sum)
	}
}

// TestCanCount checks both ends of the range. A counter beyond an end may only move back.
func TestCanCount(t *testing.T) {
	for end, outward := range map[int64]int64{math.MaxInt64: 1, math.MinInt64: -1} {
		for _, c := range []struct {
			beyond, step int64
			allowed      bool
		}{{-1, 1, true}, {0, 1, false}, {-1, 2, false}, {5, 1, false}, {5, 0, true}, {5, -1, true}} {
			total := new(big.Int).Add(big.NewInt(end), big.NewInt(c.beyond*outward))
			before := total.String()
			if err := crdt.CanCount(total, c.step*outward); (err == nil) != c.allowed || total.String() != before {
				t.Errorf("%s%+d: error %v, and the argument is now %v", before, c.step*outward, err, total)
			}
		}
	}
}

// TestLatest checks that the time decides before the dot, whatever the order of the siblings.
func TestLatest(t *testing.T) {
	siblings := []causal.Sibling{
		{Time: 3, Tombstone: true},
		{Time: 2, Dot: causal.Dot{Actor: 1}},
		{Time: 2, Dot: causal.Dot{Actor: 2}, Value: []byte("latest")},
		{Time: 1, Dot: causal.Dot{Actor: 3}},
	}
	for range 2 {
		if got := crdt.Latest(siblings); string(got) != "latest" {
			t.Errorf("got %q of %+v", got, siblings)
		}
		slices.Reverse(siblings)
	}
	if !siblings[0].Tombstone {
		t.Error("Latest changed its argument")
	}
}

// TestDamageIsReported checks that no function takes a malformed value for an empty one.
func TestDamageIsReported(t *testing.T) {
	bad, dot := []byte{1, 0x80}, causal.Dot{Actor: 1, Counter: 1}
	siblings, sum := []causal.Sibling{{Value: bad}}, folded(1, 1).Value
	sketch, err := crdt.Sketch(crdt.PrecisionMin, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, err := range map[string]error{
		"incremented counter":     errorOf(crdt.Added(causal.Object{Siblings: siblings}, 0, dot, increment(1).Value)),
		"increment":               errorOf(crdt.Added(causal.Object{}, 0, dot, bad)),
		"empty increment":         errorOf(crdt.DecodeDelta(nil)),
		"overlong increment":      errorOf(crdt.DecodeDelta([]byte{0x82, 0})),
		"removed counter":         errorOf(crdt.Removed(siblings, nil)),
		"counter that was read":   errorOf(crdt.Removed(nil, bad)),
		"tally that ends early":   errorOf(crdt.DecodeSum(crdt.Sum{{From: 2, At: 1}}.Append(nil))),
		"removal without a dot":   errorOf(crdt.DecodeSum(crdt.Sum{{From: 1, At: 1, Removed: 1}}.Append(nil))),
		"unsorted tallies":        errorOf(crdt.DecodeSum(crdt.Sum{{Actor: 2}, {Actor: 1}}.Append(nil))),
		"stored sketch":           errorOf(crdt.Observe.Value(siblings, sketch)),
		"new sketch":              errorOf(crdt.Observe.Value(nil, bad)),
		"counted sketch":          errorOf(crdt.Cardinality(siblings)),
		"record":                  new(crdt.Records).Add(recordName(1), siblings),
		"folded sum":              new(crdt.Records).Add(foldedName, siblings),
		"folded sum, read again":  errorOf(new(crdt.Records).Again(siblings)),
		"version of a folded sum": errorOf(crdt.FoldedSum([]causal.Sibling{{Value: slices.Concat([]byte{2}, sum[1:])}})),
		"end of a folded sum":     errorOf(crdt.FoldedSum([]causal.Sibling{{Value: slices.Concat(sum, bad)}})),
	} {
		if !errors.Is(err, causal.ErrMalformed) {
			t.Errorf("%s: got %v, want %v", name, err, causal.ErrMalformed)
		}
	}
	for _, name := range []string{"?", "m", "m\x01open", "m\x07hll\x00\x01"} {
		if _, err := crdt.ParsePart(name); !errors.Is(err, crdt.ErrPart) {
			t.Errorf("part %q: got %v, want %v", name, err, crdt.ErrPart)
		}
	}
}

// TestKinds pins the stored numbers and the names of the data types, and which of them a map may hold.
func TestKinds(t *testing.T) {
	names := []string{"value", "counter", "set", "gset", "map", "register", "flag", "hll"}
	for i, kind := range []crdt.Kind{crdt.None, crdt.Counter, crdt.Set, crdt.GrowSet, crdt.Map, crdt.Register, crdt.Flag, crdt.HyperLogLog} {
		if got, err := crdt.ParseKind(names[i]); err != nil || got != kind || int(kind) != i || kind.String() != names[i] {
			t.Errorf("%s: got kind %d (%v), %v, want %d", names[i], got, got, err, i)
		}
		if kind.InMaps() == slices.Contains([]string{"value", "gset", "hll"}, names[i]) {
			t.Errorf("%v: InMaps is %v", kind, kind.InMaps())
		}
	}
}

// The second attempt of a request arrives late, at an owner that has seen neither the first nor the next assignment.
func TestLateAttemptDoesNotWinARegister(t *testing.T) {
	attempt := func(actor causal.Actor, request byte, value string) causal.Sibling {
		return causal.Sibling{Dot: causal.Dot{Actor: actor, Counter: 1}, Time: causal.HLC(actor), Request: causal.RequestID{request}, Value: []byte(value)}
	}
	if got := crdt.Latest([]causal.Sibling{attempt(1, 1, "old"), attempt(2, 2, "new"), attempt(3, 1, "old")}); string(got) != "new" {
		t.Errorf("the register has %q", got)
	}
}
