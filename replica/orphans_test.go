package replica_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func TestOnlyWritesThatWereNeverSeenAreMarked(t *testing.T) {
	classes := replica.Classes{First: 3}
	write := func(counter uint64) causal.Dot { return causal.Dot{Actor: replica.NewActor(7, 3), Counter: counter} }
	seen := causal.Vector{}.With(write(10))
	for _, counter := range []uint64{12, 14} {
		orphans := causal.Vector{}.With(write(counter))
		seen = seen.Join(classes.MarksOf(orphans, seen)).Join(orphans)
	}
	for counter, want := range map[uint64]bool{1: false, 10: false, 11: true, 14: true, 15: false} {
		if got := classes.IsMarked(seen, write(counter)); got != want {
			t.Errorf("write %d is marked: %v", counter, got)
		}
	}
}
