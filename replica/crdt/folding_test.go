package crdt_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// attempts returns the siblings of a record.
func attempts(delta int64, dots ...causal.Dot) (siblings []causal.Sibling) {
	for _, d := range dots {
		siblings = append(siblings, causal.Sibling{Dot: d, Value: crdt.AppendDelta(nil, delta)})
	}
	return siblings
}

// A folding builds on the sum of an older release, and meets a record with two attempts and one whose dot it does not know.
// Readers of both releases get the same count, whichever records are left.
func TestFoldingForBothReleases(t *testing.T) {
	first, second, unknown := causal.Dot{Actor: 1, Counter: 1}, causal.Dot{Actor: 2, Counter: 1}, causal.Dot{Actor: 3, Counter: 1}
	records := [][]causal.Sibling{
		1: attempts(1, causal.Dot{Actor: 4, Counter: 1}), 2: attempts(10, unknown), 3: attempts(100, first, second), 4: attempts(1000, causal.Dot{Actor: 1, Counter: 2}),
	}
	f, err := crdt.NewFolding([]causal.Sibling{folded(1, 1)}, causal.Vector{{Actor: 1, Counter: 2}, {Actor: 2, Counter: 1}}, time.UnixMilli(3), 10)
	for requestTime := 1; requestTime < len(records) && err == nil; requestTime++ {
		_, err = f.Add(recordName(int64(requestTime)), records[requestTime])
	}
	sum, isNew := f.Result()
	if old, oldErr := crdt.FoldedSum([]causal.Sibling{sum}); errors.Join(err, oldErr) != nil || !isNew || old.Sum != 111 || old.UpTo.UnixMilli() != 3 {
		t.Fatalf("an older release reads %+v, %v, %v", old, err, oldErr)
	}
	for requestTime, want := range map[int64]bool{1: true, 2: false, 3: true, 4: false} {
		if got, err := crdt.IsFolded([]causal.Sibling{sum}, recordName(requestTime), records[requestTime]); err != nil || got != want {
			t.Errorf("record %d is folded: %v, %v", requestTime, got, err)
		}
	}
	for _, sums := range [][]causal.Sibling{{sum}, {folded(1, 1), sum}, {sum, folded(2, 11)}, {sum, folded(4, 1111)}} {
		var r crdt.Records
		addRecord(t, &r, foldedName, sums...)
		addRecord(t, &r, recordName(2), records[2]...)
		addRecord(t, &r, recordName(3), attempts(100, second)...)
		addRecord(t, &r, recordName(4), records[4]...)
		if r.Value() != 1111 {
			t.Errorf("with the sums %+v, the counter is %d", sums, r.Value())
		}
	}
}

func TestAmountsAreStable(t *testing.T) {
	record := attempts(-3, causal.Dot{Actor: 1, Counter: 2})
	f, _ := crdt.NewFolding(nil, causal.Vector{{Actor: 1, Counter: 2}}, time.UnixMilli(5), 1)
	_, _ = f.Add(recordName(5), record)
	sum, _ := f.Result()
	removal, _ := crdt.RemovalMeta(recordName(5), record)
	if sum.Meta[0] != (causal.Meta{Key: "a", Value: "AgoKBAIFAAAAAA"}) || removal[0] != (causal.Meta{Key: "a", Value: "BQIE"}) {
		t.Errorf("the sum has %v, and the removal %v", sum.Meta, removal)
	}
	for _, bad := range []string{"?", "gA", "BQIE", "AgoKBAIFAAAAAAIKCgQCBQAAAAA"} {
		sum.Meta[0].Value = bad
		if err := new(crdt.Records).Add(foldedName, []causal.Sibling{sum}); !errors.Is(err, causal.ErrMalformed) {
			t.Errorf("shares %q: got %v", bad, err)
		}
	}
}
