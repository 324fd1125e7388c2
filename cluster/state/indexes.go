package state

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// CapabilityIndexes says that a member keeps the secondary indexes of bucket types.
const CapabilityIndexes = capabilityWire7

// checkCanIndex returns an error if t has indexes, and a member lacks CapabilityIndexes.
func (s *State) checkCanIndex(t replica.BucketType) error {
	if old := s.membersWhere(CapabilityIndexes, false); old != "" && t.Indexes != "" {
		return replica.Errorf(replica.KindPrecondition, "some members run a release without indexes: first upgrade %s", old)
	}
	return nil
}

// checkFitsIndexes returns an error if a bucket type has indexes, and m would not keep them.
func (s *State) checkFitsIndexes(m Member) error {
	for _, name := range slices.Sorted(maps.Keys(s.BucketTypes)) {
		if s.BucketTypes[name].Indexes != "" && !m.Capabilities.Has(CapabilityIndexes) {
			return replica.Errorf(replica.KindPrecondition, "the bucket type %q has indexes, and member %s runs a release without them: upgrade it", name, m.Name)
		}
	}
	return nil
}
