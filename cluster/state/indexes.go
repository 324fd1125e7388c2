package state

import "github.com/ringd/ringd/replica"

// CapabilityOrdered means that a member keeps member-wide indexes, and can read ordered bucket types.
const CapabilityOrdered = capabilityWire10

// checkCanIndex returns an error if t is ordered or has indexes, and a member lacks that feature.
func (s *State) checkCanIndex(t replica.BucketType) error {
	if t.Ordered {
		return s.checkAllHave(CapabilityOrdered, "without ordered bucket types")
	}
	if t.Indexes == "" {
		return nil
	}
	return s.checkAllHave(CapabilityIndexes, "without indexes")
}
