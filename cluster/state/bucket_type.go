package state

import (
	"cmp"

	"github.com/ringd/ringd/replica"
)

func (s *State) createBucketType(t replica.BucketType) error {
	t.Sharing = replica.Sharing{} // only ShareType sets it
	return s.addBucketType(t)
}

func (s *State) addBucketType(t replica.BucketType) error {
	if err := t.Validate(s.Ring.Replicas()); err != nil {
		return err
	}
	if _, ok := s.BucketTypes[t.Name]; ok {
		return replica.Errorf(replica.KindPrecondition, "bucket type %q exists already", t.Name)
	}
	if err := cmp.Or(checkQuotas(t), s.prepareIndexes(t), s.prepareFeed(t)); err != nil {
		return err
	}
	s.BucketTypes[t.Name] = t
	return s.claimTypeName(t.Name)
}

// updateBucketType replaces the bucket type named t.Name with t. If the first argument is not nil,
// the update is refused unless the current definition equals it.
func (s *State) updateBucketType(was *replica.BucketType, t replica.BucketType) error {
	old, ok := s.BucketTypes[t.Name]
	if !ok {
		return replica.NoBucketType(t.Name)
	}
	if t.Data.Kind != old.Data.Kind || t.Data.Precision != old.Data.Precision {
		return replica.Invalid("data", "the data type of bucket type %q is fixed: make another type", t.Name)
	}
	if t.Linearizable != old.Linearizable {
		return replica.Invalid("strict", "the strict option of bucket type %q is fixed at creation: make another type", t.Name)
	}
	if t.Separator != old.Separator {
		return replica.Invalid("separator", "the separator of bucket type %q is fixed: make another type", t.Name)
	}
	if t.N != old.N || t.Everywhere != old.Everywhere {
		return replica.Invalid("n", "n of bucket type %q is %s and fixed at creation: make another type", t.Name, old.Holders())
	}
	if err := s.checkUnlinked(t.Name, "it needs its feed"); err != nil && !t.Feed.IsOn() {
		return err
	}
	if err := keepSharing(old, &t); err != nil {
		return err
	}
	if err := t.Validate(s.Ring.Replicas()); err != nil {
		return err
	}
	if was != nil && *was != old {
		return replica.Errorf(replica.KindAborted, "bucket type %q has been changed since it was read: review it and try again",
			t.Name)
	}
	if err := cmp.Or(checkQuotas(t), s.prepareIndexes(t), s.prepareFeed(t)); err != nil {
		return err
	}
	s.BucketTypes[t.Name] = t
	return nil
}

// checkKeepsIndexes returns an error if some member's release can't keep the indexes of t.
func (s *State) checkKeepsIndexes(t replica.BucketType) error {
	if !t.Indexes.HasCompound() {
		return nil
	}
	return s.checkAllHave(capabilityCompoundIndexes, "without compound indexes")
}

// prepareIndexes is checkKeepsIndexes, and also sets State.HadCompoundIndex.
func (s *State) prepareIndexes(t replica.BucketType) error {
	s.HadCompoundIndex = s.HadCompoundIndex || t.Indexes.HasCompound()
	return s.checkKeepsIndexes(t)
}
