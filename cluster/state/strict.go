package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// CapabilityStrict says that a member can read strict bucket types, and takes part in the protocol of their keys.
const CapabilityStrict Capability = "strict-keys"

// strictSince is the version of the protocol between members that introduced CapabilityStrict.
const strictSince = 6

// checkAllHaveStrict returns an error of KindPrecondition that names the members without CapabilityStrict.
func (s *State) checkAllHaveStrict() error {
	if old := s.membersWhere(CapabilityStrict, false); old != "" {
		return replica.Errorf(replica.KindPrecondition, "some members run a release without strict bucket types: first upgrade %s", old)
	}
	return nil
}

// CheckFitsBucketTypes returns an error of KindPrecondition if m must not run in this cluster, because it lacks a
// capability that a bucket type needs. Without CapabilityStrict, it would treat strict keys like other keys.
func (s *State) CheckFitsBucketTypes(m Member) error {
	if err := cmp.Or(s.checkFitsFeeds(m), s.checkFitsVersionFloor(m), s.checkFitsSeparators(m), s.checkFitsIndexes(m), s.checkFitsDeletedTypes(m), s.checkFitsReplicas(m), s.checkFitsSharing(m), s.checkFitsStandbys(m)); err != nil {
		return err
	}
	if err := cmp.Or(s.checkFitsHistories(m), s.checkFitsRelayLags(m)); err != nil {
		return err
	}
	if m.Capabilities.Has(CapabilityStrict) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.BucketTypes)) {
		if s.BucketTypes[name].Linearizable {
			return replica.Errorf(replica.KindPrecondition, "the cluster has the strict bucket type %q, and member %s runs a release without strict bucket types: upgrade it", name, m.Name)
		}
	}
	return nil
}
