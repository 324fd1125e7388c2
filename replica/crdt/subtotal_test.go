package crdt_test

import (
	"encoding/hex"
	"math/big"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// A subtotal that has traveled stands for its records, also if their sum is beyond an int64.
func TestSubtotalStandsForItsRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var owner crdt.Records
		want := new(big.Int)
		for i, delta := range rapid.SliceOf(rapid.Int64()).Draw(t, "deltas") {
			name, siblings := recordName(int64(i+1)), []causal.Sibling{increment(delta)}
			err := owner.Add(name, siblings)
			if err == nil && rapid.Bool().Draw(t, "subtracted") {
				err = owner.Subtract(name, siblings)
			} else {
				want.Add(want, big.NewInt(delta))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		sent, err := crdt.DecodeSubtotal(owner.Subtotal().Append(nil))
		var reader crdt.Records
		reader.AddSubtotal(sent)
		if err != nil || sent != owner.Subtotal() || reader.Total().Cmp(want) != 0 {
			t.Fatalf("the total is %v (%v), want %v", reader.Total(), err, want)
		}
	})
}

// Owners of different releases compare their subtotals, so the hash is part of the protocol.
func TestGoldenSubtotal(t *testing.T) {
	s := increment(-3)
	s.Dot = causal.Dot{Actor: 7, Counter: 9}
	var r crdt.Records
	addRecord(t, &r, recordName(1000), s)
	encoded := r.Subtotal().Append(nil)
	if got, want := hex.EncodeToString(encoded), "020001faffffff1f0000f2e0ca8a98f4f7af06"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if _, err := crdt.DecodeSubtotal(encoded[:len(encoded)-1]); err == nil {
		t.Error("a truncated subtotal was decoded")
	}
}
