package crdt

import (
	"slices"

	"github.com/ringd/ringd/replica/causal"
)

// A salvage merges *lost* writes, which only the disk of a removed member has. The functions in this
// file compare them with the *present* state at the owners. seen is the owners' seen vector.

// WasRestoredAfter reports whether s has the total of a restore that old knows nothing of. That total
// may include any increment that was made beside old.
func (s Sum) WasRestoredAfter(old Sum) bool { return s.restoredAt() > old.restoredAt() }

// restoredAt returns the dot counter of the latest restore in s, or 0.
func (s Sum) restoredAt() (at uint64) {
	for _, t := range s {
		if t.Actor == restoreActor {
			at = max(at, t.At)
		}
	}
	return at
}

// MayHaveCleared reports whether lost has a tally that the owners have seen, but no longer have in s.
// Only the tombstone of a clear says what was removed, so merging lost would count that tally again.
func (s Sum) MayHaveCleared(lost Sum, seen causal.Vector) bool {
	return slices.ContainsFunc(lost, func(t Tally) bool {
		_, isPresent := slices.BinarySearchFunc(s, t, compareTallies)
		return !isPresent && t.RemovedAt != t.At && seen.Covers(causal.Dot{Actor: t.Actor, Counter: t.From})
	})
}
