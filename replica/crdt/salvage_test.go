package crdt_test

import (
	"math/big"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/crdt"
)

func TestEachLaterRestoreIsNoticed(t *testing.T) {
	var old crdt.Sum
	for i := range 3 {
		restored, err := old.Restored(big.NewInt(5), time.Unix(int64(100+i), 0))
		if err != nil {
			t.Fatal(err)
		}
		if !restored.WasRestoredAfter(old) || restored.WasRestoredAfter(restored) || old.WasRestoredAfter(restored) {
			t.Errorf("restore %d is not ordered after the sum before it", i+1)
		}
		old = restored
	}
}
