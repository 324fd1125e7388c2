package state

import "github.com/ringd/ringd/replica"

// CapabilityIndexes says that a member keeps the secondary indexes of bucket types.
const CapabilityIndexes = capabilityWire7

// checkCanIndex returns an error if t has indexes, and a member lacks CapabilityIndexes.
func (s *State) checkCanIndex(t replica.BucketType) error {
	if t.Indexes == "" {
		return nil
	}
	return s.checkAllHave(CapabilityIndexes, "without indexes")
}
