package crdt_test

import (
	"math"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

var (
	tombstone  = causal.Sibling{Tombstone: true}
	foldedName = string(crdt.Folded().Append(nil))
)

// recordName returns the name of the record of a request that was drawn at the given time.
func recordName(millis int64) string {
	return string(crdt.Record(causal.NewRequestID(time.UnixMilli(millis), [10]byte{1})).Append(nil))
}

func increment(delta int64) causal.Sibling {
	return causal.Sibling{Value: crdt.AppendDelta(nil, delta)}
}

func folded(millis, sum int64) causal.Sibling {
	return causal.Sibling{Value: crdt.FoldedUp{UpTo: time.UnixMilli(millis), Sum: sum}.Append(nil)}
}

func addRecord(t *testing.T, r *crdt.Records, name string, siblings ...causal.Sibling) {
	t.Helper()
	if err := r.Add(name, siblings); err != nil || r.Empty() {
		t.Fatalf("adding %q: error %v, empty %v", name, err, r.Empty())
	}
}

// TestRecordsCountOnce reads three records while they are folded. Each counts once, however many of them the
// folded sum includes before and after the read.
func TestRecordsCountOnce(t *testing.T) {
	sums := [][]causal.Sibling{
		{tombstone},
		{tombstone, folded(1, 100)},
		{folded(1, 100), folded(2, 90)},
		{folded(3, 91), folded(1, 100)},
	}
	for before := range sums {
		for after := range sums {
			var r crdt.Records
			if !r.Empty() {
				t.Fatal("the zero value is not empty")
			}
			for pass, again := 1, true; again; pass++ {
				addRecord(t, &r, foldedName, sums[before]...)
				addRecord(t, &r, recordName(1), increment(100), increment(100))
				addRecord(t, &r, recordName(2), tombstone, increment(-10))
				addRecord(t, &r, recordName(3), increment(1))
				addRecord(t, &r, recordName(4), tombstone)
				var err error
				if again, err = r.Again(sums[after]); err != nil || again != (pass == 1 && after > before) {
					t.Fatalf("%d folded, then %d: Again is %v, %v after pass %d", before, after, again, err, pass)
				}
			}
			if r.Total().String() != "91" || r.Value() != 91 {
				t.Errorf("%d folded, then %d: the sum is %v, want 91", before, after, r.Total())
			}
		}
	}
}

// TestTotalsBeyondInt64 checks that concurrent increments don't make a count wrap around.
func TestTotalsBeyondInt64(t *testing.T) {
	const want = "27670116110564327421"
	var r crdt.Records
	addRecord(t, &r, foldedName, folded(1, math.MaxInt64))
	addRecord(t, &r, recordName(2), increment(math.MaxInt64))
	addRecord(t, &r, recordName(3), increment(math.MaxInt64))
	var sum crdt.Sum
	for i := range uint64(3) {
		sum = sum.Add(causal.Dot{Actor: 1, Counter: i + 1}, math.MaxInt64)
	}
	if r.Total().String() != want || sum.Total().String() != want {
		t.Errorf("records count %v and tallies %v, want %s", r.Total(), sum.Total(), want)
	}
}

// TestRecordOf checks that only a record is taken for one, and not an element with the same name.
func TestRecordOf(t *testing.T) {
	id := causal.RequestID{1, 15: 2}
	if got, ok := crdt.Record(id).RecordOf(); !ok || got != id {
		t.Errorf("got %v, %v, want %v", got, ok, id)
	}
	for _, m := range []*crdt.Member{nil, {Name: string(id[:])}, {Record: true, Name: "short"}, {Record: true, Name: string(id[:]) + "x"}} {
		if _, ok := (crdt.Part{Member: m}).RecordOf(); ok {
			t.Errorf("%+v is taken for a record", m)
		}
	}
}
