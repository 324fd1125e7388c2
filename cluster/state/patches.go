package state

// CheckPatches returns an error if a member lacks CapabilityPatches. The error's kind is not
// KindPrecondition, which would tell the caller that the key has no value.
func (s *State) CheckPatches() error {
	return s.checkAvailable(CapabilityPatches, "that can't patch a value, or write only if a key has one")
}

// CheckJSONPatches returns an error if a member supports only merge patches, and those only outside
// of transactions. Such a member would store any other patch as the value.
func (s *State) CheckJSONPatches() error {
	return s.checkAvailable(capabilityWire10, "without JSON Patch, keep_ttl, or patches in transactions")
}
