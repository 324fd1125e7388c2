package maintenance

import (
	"context"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

const errClearedCount = inDoubtError(
	"its lost increments can't be told from those that were cleared or have expired since: --in-doubt writes the whole old count")

// checkNotCleared returns an error if merging o, the object of k, may bring back the cleared count of a counter.
//
// Each increment stores the counter's whole sum, and only the tombstone of a clear says what was removed.
// So a lost increment is in doubt if it has a tally that the owners have seen, but no longer have.
func (s *salvageJob) checkNotCleared(ctx context.Context, k replica.Key, o causal.Object, seen causal.Vector) error {
	if !s.isCounterSum(k) {
		return nil
	}
	lost := slices.DeleteFunc(slices.Clone(o.Siblings), func(v causal.Sibling) bool { return seen.Covers(v.Dot) })
	old, err := crdt.SumOf(lost)
	if err != nil {
		return err
	}
	wereSeen := slices.DeleteFunc(old, func(t crdt.Tally) bool {
		return t.RemovedAt == t.At || !seen.Covers(causal.Dot{Actor: t.Actor, Counter: t.From})
	})
	if len(wereSeen) == 0 {
		return nil
	}
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: k, Options: replica.Options{R: replica.Quorum}})
	if err != nil {
		return err
	}
	present, err := crdt.SumOf(found.Object.Siblings)
	if err == nil && len(present.Join(wereSeen)) > len(present) {
		return errClearedCount
	}
	return err
}

// isCounterSum reports whether k has the ordinary increments of a counter, which may be inside a map.
func (s *salvageJob) isCounterSum(k replica.Key) bool {
	kind := s.runner.node.State().BucketTypes[k.Type].Data.Kind
	if kind != crdt.Counter && kind != crdt.Map {
		return false
	}
	_, name, cutErr := crdt.CutObject(k.Key)
	part, parseErr := crdt.ParsePart(name)
	return cutErr == nil && parseErr == nil && part.Member == nil && part.Kind(kind) == crdt.Counter
}
