package maintenance

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// A write to a counter or a HyperLogLog stores the whole state, and a restore stores a counter's whole
// total. So a lost write may hold more than its own change, or be part of the cluster's value already.

const (
	errClearedCount = inDoubtError(
		"its lost increments can't be told from those that were cleared or have expired since: --in-doubt writes the whole old count")
	errRestoredCount = inDoubtError(
		"a restore or an import has set it since, and may have counted its lost increments: --in-doubt adds them anyway")
	errClearedSketch = inDoubtError(
		"its lost elements can't be told from those that were cleared or have expired since: --in-doubt writes all old elements")
)

// checkLostWrites returns an error if merging o, the object of k, may give a counter or a HyperLogLog a
// wrong value. seen is the owners' seen vector, and isLost reports whether no owner has had a sibling.
func (s *salvageJob) checkLostWrites(
	ctx context.Context, k replica.Key, o causal.Object, seen causal.Vector, isLost func(causal.Sibling) bool,
) error {
	data := s.runner.node.State().BucketTypes[k.Type].Data
	if data.Kind == crdt.None {
		return nil
	}
	object, name, cutErr := crdt.CutObject(k.Key)
	part, parseErr := crdt.ParsePart(name)
	kind := part.Kind(data.Kind)
	isChecked := cutErr == nil && parseErr == nil && (kind == crdt.Counter || kind == crdt.HyperLogLog)
	if !isChecked || !slices.ContainsFunc(o.Siblings, isLost) {
		return nil
	}
	lost := o.Without(func(v causal.Sibling) bool { return !isLost(v) })
	what := "counter"
	var err error
	if kind == crdt.HyperLogLog {
		what = "HyperLogLog"
		err = s.checkSketch(ctx, k, lost, seen)
	} else {
		err = s.checkCounter(ctx, k, object, part, lost.Siblings, seen)
	}
	if err != nil {
		return fmt.Errorf("the %s %q in bucket %q: %w", what, object, k.Bucket, err)
	}
	return nil
}

// checkCounter checks the lost siblings of k, which is the given part of a counter or of a map.
func (s *salvageJob) checkCounter(
	ctx context.Context, k replica.Key, object string, part crdt.Part, lost []causal.Sibling, seen causal.Vector,
) error {
	sumKey := k // has the ordinary increments, and the total of a restore
	sumKey.Key = crdt.Part{Fields: part.Fields}.Name(object)
	found, err := s.presentObject(ctx, sumKey)
	if err != nil {
		return err
	}
	present, err := crdt.SumOf(found.Siblings)
	if err != nil {
		return err
	}
	oldSiblings := lost
	if k != sumKey {
		stored, err := s.oldObject(sumKey)
		if err != nil {
			return err
		}
		oldSiblings = stored.Siblings
	}
	old, err := crdt.SumOf(oldSiblings)
	switch {
	case err != nil:
		return err
	case present.WasRestoredAfter(old):
		return errRestoredCount
	case k == sumKey && present.MayHaveCleared(old, seen):
		return errClearedCount
	case k.Key == crdt.Folded().Name(object):
		return s.checkFolded(ctx, k, lost, seen)
	}
	return nil
}

// checkFolded checks the lost siblings of k, the folded sum of a counter's exactly-once increments.
func (s *salvageJob) checkFolded(ctx context.Context, k replica.Key, lost []causal.Sibling, seen causal.Vector) error {
	present, err := s.presentObject(ctx, k)
	if err != nil {
		return err
	}
	isInDoubt, err := crdt.MayHaveClearedFolded(present.Siblings, lost, seen)
	if isInDoubt {
		return errClearedCount
	}
	return err
}

// checkSketch checks lost, the object of the HyperLogLog k without the siblings that the owners have had.
func (s *salvageJob) checkSketch(ctx context.Context, k replica.Key, lost causal.Object, seen causal.Vector) error {
	expiredBy, _ := s.runner.newInput().ExpiredBy()
	if !lost.LiveAt(expiredBy.UnixMilli()) {
		return nil
	}
	present, err := s.presentObject(ctx, k)
	if err == nil && crdt.MayHaveClearedSketch(present, lost, seen) {
		return errClearedSketch
	}
	return err
}

// presentObject reads k from a majority of its owners.
func (s *salvageJob) presentObject(ctx context.Context, k replica.Key) (causal.Object, error) {
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: k, Options: replica.Options{R: replica.Quorum}})
	return found.Object, err
}
