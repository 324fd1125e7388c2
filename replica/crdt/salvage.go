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

// MayHaveClearedFolded is like [Sum.MayHaveCleared] for the siblings of a [Folded] sum. A share does not
// name its first dot, so it counts as seen if the owners have seen any write of its actor.
func MayHaveClearedFolded(present, lost []causal.Sibling, seen causal.Vector) (bool, error) {
	held, err := sharesOf(present)
	if err != nil {
		return false, err
	}
	shares, err := sharesOf(lost)
	return slices.ContainsFunc(shares, func(s actorShare) bool {
		i, isPresent := held.find(s.actor)
		isContinued := isPresent && held[i].from <= s.from
		return !isContinued && s.added != s.removed && (s.actor == anyActor || seen.Get(s.actor) > 0)
	}), err
}

// MayHaveClearedSketch reports whether lost, a HyperLogLog, has copied elements that the owners may have
// had, and have removed since. They have removed none if their own sketch began no later than lost.
func MayHaveClearedSketch(present, lost causal.Object, seen causal.Vector) bool {
	// A sketch has metadata only if it was computed from an earlier one: see causal.Object.Since.
	hasCopied := slices.ContainsFunc(lost.Siblings, func(s causal.Sibling) bool { return !s.Tombstone && len(s.Meta) > 0 })
	// A context names only the last write of each actor, so the owners may have seen an earlier one.
	mayBeSeen := slices.ContainsFunc(lost.Context, func(e causal.Entry) bool { return seen.Get(e.Actor) > 0 })
	return hasCopied && mayBeSeen && present.Began() > lost.Began()
}
