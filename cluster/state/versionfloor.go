package state

// CapabilityVersionFloor says that a member knows Settings.VersionFloor. It shares the name of a capability that came with
// the same release, because every name takes room from those of a member's services.
const CapabilityVersionFloor = CapabilityGroups

// VersionFloorMax is the highest Settings.VersionFloor. The versions above it are left for recoveries.
const VersionFloorMax = 1 << 62

// CheckVersionFloor returns an error of KindPrecondition if to has a version floor, and a member could not read it. Call
// it before the settings are proposed: such a member exits when it finds them in the log.
func (s *State) CheckVersionFloor(to Settings) error {
	if to.VersionFloor == 0 {
		return nil
	}
	return s.checkAllHave(CapabilityVersionFloor, "without version_floor")
}
