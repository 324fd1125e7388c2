package state

// CapabilityRanges says that a member answers replica.Ranges, and places keys by the separator of their bucket type.
const CapabilityRanges = capabilityWire7

// CheckAllHaveRanges returns an error of KindPrecondition that names the members without CapabilityRanges.
func (s *State) CheckAllHaveRanges() error {
	return s.checkAllHave(CapabilityRanges, "without ranges of keys and collections")
}
