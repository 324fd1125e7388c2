package state

import "github.com/ringd/ringd/replica"

// CheckFitsRelease returns an error of KindPrecondition if m must not run in this cluster, because it
// lacks the capability for a feature that is in use. Such a member could not read the state, or would
// act wrongly on it.
func (s *State) CheckFitsRelease(m Member) error {
	for _, row := range []struct {
		isUsed     bool
		capability Capability
		refusal    string
	}{
		{
			len(s.WindowRaises) > 0, capabilityWindowRaises,
			"once_window was raised in this cluster, and member %s runs a release that can forget that: upgrade it",
		},
		{
			s.Settings.changesPurge() || s.HadPurgeEvery, CapabilityPurges,
			"purge_every was changed in this cluster, and member %s runs a release without it: upgrade it",
		},
		{
			s.usesRevocations(), capabilityRevocations,
			"the cluster has revoked certificates, and member %s runs a release that would accept them: upgrade it",
		},
		{
			s.HasEndedGrants, capabilityRevocations,
			"grants have ended with their bucket type, and member %s runs a release that would keep them: upgrade it",
		},
		{
			s.HadCompoundIndex, capabilityCompoundIndexes,
			"a bucket type has or had a compound index, and member %s runs a release without them: upgrade it",
		},
		{
			s.HasJointWrites, CapabilityJointWrites,
			"transactions have committed in one phase, and member %s runs a release that can't read their keys: upgrade it",
		},
	} {
		if row.isUsed && !m.Has(row.capability) {
			return replica.Errorf(replica.KindPrecondition, row.refusal, m.Name)
		}
	}
	return s.checkOldMember(m)
}

// checkAllHave returns an error of KindPrecondition that names the members without the capability
// c. The error reads "some members run a release <lacking>: first upgrade <names>".
func (s *State) checkAllHave(c Capability, lacking string) error {
	if old := s.membersWhere(c, false); old != "" {
		return replica.Errorf(replica.KindPrecondition, "some members run a release %s: first upgrade %s", lacking, old)
	}
	return nil
}

// beginJointWrites sets State.HasJointWrites.
func (s *State) beginJointWrites() error {
	s.HasJointWrites = true
	return s.checkAllHave(CapabilityJointWrites, "without joint writes")
}
