package state

import (
	"crypto/sha256"
	"encoding/binary"
)

// VersionFloorMax is the highest Settings.VersionFloor. It leaves room for disaster recoveries,
// each of which raises the versions of strict keys further.
const VersionFloorMax = 1 << 62

// siteOffsetMin is the lowest random offset that a site adds to the versions (Paxos ballots) of
// strict keys. Offsets are below 2*siteOffsetMin, so they use up at most half of the ballots
// available between two disaster recoveries.
const siteOffsetMin = 1 << 50

// EffectiveVersionFloor returns the lower bound for new versions of strict keys. A cluster that has
// ever shared a bucket type adds a random offset to Settings.VersionFloor, so that its versions
// differ from those of the other sites.
func (s *State) EffectiveVersionFloor() uint64 {
	floor := uint64(s.Settings.VersionFloor)
	if !s.hasEverShared() {
		return floor
	}
	hash := sha256.Sum256([]byte(s.ClusterID))
	return floor + siteOffsetMin + binary.BigEndian.Uint64(hash[:])%siteOffsetMin
}

func (s *State) hasEverShared() bool {
	for _, t := range s.BucketTypes {
		if t.IsShared() {
			return true
		}
	}
	for _, deleted := range s.DeletedTypes {
		if len(deleted.SharedAs) > 0 {
			return true
		}
	}
	return false
}

// RaiseVersionFloor returns the command that raises EffectiveVersionFloor to floor, or as far as
// VersionFloorMax allows. It reports false if the command would change nothing.
func (s *State) RaiseVersionFloor(floor uint64) (Command, bool) {
	were, next := s.Settings, s.Settings
	missing := floor - min(floor, s.EffectiveVersionFloor())
	next.VersionFloor = int64(min(uint64(were.VersionFloor)+missing, VersionFloorMax))
	return Command{UpdateSettings: &next, SettingsWere: &were}, next != were
}
