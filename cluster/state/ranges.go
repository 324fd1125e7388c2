package state

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// CapabilityRanges says that a member answers replica.Ranges, and places keys by the separator of their bucket type.
const CapabilityRanges = capabilityWire7

// CheckAllHaveRanges returns an error of KindPrecondition that names the members without CapabilityRanges.
func (s *State) CheckAllHaveRanges() error {
	if old := s.membersWhere(CapabilityRanges, false); old != "" {
		return replica.Errorf(replica.KindPrecondition, "some members run a release without ranges of keys and collections: first upgrade %s", old)
	}
	return nil
}

// checkFitsSeparators returns an error if m would look for the keys of a bucket type in the wrong partitions.
func (s *State) checkFitsSeparators(m Member) error {
	if m.Capabilities.Has(CapabilityRanges) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.BucketTypes)) {
		if s.BucketTypes[name].Separator != "" {
			return replica.Errorf(replica.KindPrecondition, "the bucket type %q has a separator, and member %s runs a release without collections: upgrade it", name, m.Name)
		}
	}
	return nil
}
