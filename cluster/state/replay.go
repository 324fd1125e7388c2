package state

import "github.com/ringd/ringd/replica"

// This file has the checks of the capabilities that releases 0.2 to 0.7 have added. No member that
// lacks one can run beside this release. But the raft log has the starts of such members, and a replay
// must give the state that the former release has saved. So the outcomes here must never change.
// TestReplayGivesTheStatesOfEachRelease in package cluster checks them.

// The capabilities of releases 0.2 to 0.7. Release 0.8 has added none.
const (
	capabilityAccounts     Capability = "accounts"
	capabilityFeeds        Capability = "feeds"
	capabilityGossipKeys   Capability = "gossip-keys"
	capabilityStrict       Capability = "strict-keys"
	capabilityVersionFloor Capability = "groups" // release 0.3 has it at every wire version from 6 on

	// Each of these stands for all else that its release has added.
	release03 Capability = "wire-7"
	release04 Capability = "wire-8"
	release05 Capability = "w9"
	release06 Capability = "w10" // not announced; see Member.Has
	release07 Capability = "w11" // not announced
)

// Commands have a form without these capabilities, which works while an old member is listed but down.
const (
	// CapabilityTerms is needed for MoveHome.Was.
	CapabilityTerms = release04
	// CapabilityBackupChecks is needed for ClaimBackup.Token.
	CapabilityBackupChecks = release05
)

// capabilityRequirement is a capability, and whether a command or a state needs it.
type capabilityRequirement struct {
	capability Capability
	applies    bool
}

// CheckOldMembers refuses c if s lists a member whose release did not know such a command. Apply
// calls it. A caller may do so first, to keep a command that would be refused out of the log.
func (s *State) CheckOldMembers(c Command) error {
	for _, r := range s.requirementsOf(c) {
		if r.applies && !s.Has(r.capability) {
			return replica.Errorf(replica.KindPrecondition,
				"some members were last started with a release that lacks this feature: first upgrade %s",
				s.membersWhere(r.capability, false))
		}
	}
	return nil
}

func (s *State) requirementsOf(c Command) []capabilityRequirement {
	switch {
	case c.ChangeAccounts != nil:
		imported := c.ChangeAccounts.Import
		hasLimits := c.ChangeAccounts.LimitUser != nil || imported != nil && imported.From.HasLimits()
		return []capabilityRequirement{{capabilityAccounts, true}, {release06, hasLimits}}
	case c.StepGossipKeys != nil:
		return []capabilityRequirement{{capabilityGossipKeys, true}}
	case c.CreateBucketType != nil:
		return requirementsOfType(*c.CreateBucketType)
	case c.UpdateBucketType != nil:
		return requirementsOfType(*c.UpdateBucketType)
	case c.UpdateSettings != nil:
		return requirementsOfSettings(*c.UpdateSettings)
	case c.DeleteBucketType != nil, c.Stage != nil && c.Stage.Replicas != 0:
		return []capabilityRequirement{{release03, true}}
	case c.CloseBucketType != nil:
		return []capabilityRequirement{{release07, !c.CloseBucketType.Reopen}}
	case c.ShareType != nil:
		return s.requirementsOfSharing(c.ShareType.Type)
	case c.SetLink != nil:
		return append(s.requirementsOfSharing(c.SetLink.Share...), capabilityRequirement{release04, len(c.SetLink.ReadOnly) > 0})
	case c.SetReadOnly != nil:
		return []capabilityRequirement{{release04, len(c.SetReadOnly.Types) > 0}}
	case c.MoveHome != nil:
		return []capabilityRequirement{{release04, c.MoveHome.Was != nil}}
	case c.NoteLoss != nil, c.NoteOrigins != nil, c.AskComparison != nil, c.GiveUp != nil, c.TakeTurn != nil, c.Leave != nil:
		return []capabilityRequirement{{release04, true}}
	case c.ClaimBackup != nil:
		return []capabilityRequirement{{release04, true}, {release05, c.ClaimBackup.Token != ""}}
	case c.AskBackup != nil:
		return []capabilityRequirement{{release04, true}, {release05, c.AskBackup.Accept}}
	case c.ReportBackup != nil:
		reported := Backups{Problem: c.ReportBackup.Problem}
		if c.ReportBackup.Made.Run == c.ReportBackup.Run {
			reported.Last = c.ReportBackup.Made
		}
		return []capabilityRequirement{{release05, reported.usesChecks()}}
	}
	return nil
}

func requirementsOfType(t replica.BucketType) []capabilityRequirement {
	return []capabilityRequirement{
		{capabilityStrict, t.Linearizable},
		{capabilityFeeds, t.Feed != replica.Feed{}},
		{release03, t.Separator != "" || t.Indexes != ""},
		{release06, t.Ordered || t.Quotas != ""},
	}
}

func requirementsOfSettings(s Settings) []capabilityRequirement {
	return []capabilityRequirement{
		{capabilityVersionFloor, s.VersionFloor != 0},
		{release04, s.changesBackups()},
		{release05, s.changesScrub() || !s.BackupWholeTransactions},
	}
}

// requirementsOfSharing returns the requirements for sharing bucket types, and for creating the missing ones.
func (s *State) requirementsOfSharing(types ...replica.BucketType) []capabilityRequirement {
	all := []capabilityRequirement{{release03, len(types) > 0}}
	for _, t := range types {
		if _, exists := s.BucketTypes[t.Name]; !exists {
			all = append(all, requirementsOfType(t)...)
		}
	}
	return all
}

// checkOldMember refuses the join or start of m if its release did not know a feature that s uses.
func (s *State) checkOldMember(m Member) error {
	for _, r := range s.requirements() {
		if r.applies && !m.Has(r.capability) {
			return replica.Errorf(replica.KindPrecondition,
				"the cluster uses a feature that the release of member %s lacks: upgrade it", m.Name)
		}
	}
	return nil
}

// requirements returns what a member needs to run in the cluster.
func (s *State) requirements() []capabilityRequirement {
	all := append(requirementsOfSettings(s.Settings), []capabilityRequirement{
		{capabilityAccounts, s.Accounts != nil},
		{capabilityGossipKeys, s.GossipKeys.Rotation != 0},
		{release03, len(s.DeletedTypes) > 0},
		{release03, s.StagedReplicas != 0 || s.Ring.FirstReplicas() != s.Ring.Replicas()},
		{release04, s.Backups != Backups{}},
		{release04, s.Turn != Turn{}},
		{release04, s.GivenUp > 0},
		{release04, len(s.Histories) > 0},
		{release05, s.Backups.usesChecks()},
		{release06, s.AccountSet().HasLimits()},
		{release07, len(s.ClosedTypes) > 0},
	}...)
	for _, t := range s.BucketTypes {
		hasTerms := t.Sharing.Term != replica.HomeTerm{} || t.Sharing.Handover != replica.Handover{}
		all = append(all, requirementsOfType(t)...)
		all = append(all,
			capabilityRequirement{release03, t.IsShared()},
			capabilityRequirement{release04, hasTerms || t.Sharing.ReadOnly || t.Name == RedisPagesType})
	}
	for _, l := range s.Links {
		for _, t := range l.Types {
			all = append(all, capabilityRequirement{release04, t.CompareAsked != 0 || t.Progress.Incoming.RelayLag != 0})
		}
	}
	return all
}

// usesChecks reports whether b has a field set that release 0.5 has added.
func (b Backups) usesChecks() bool {
	return b.Token != "" || b.Problem != "" || b.Accepted != 0 || b.Last.Name != "" || b.Last.Place != ""
}

// keepsHistories reports whether commands record State.Histories. Release 0.3 applied the same commands
// without them, and so did later releases while they listed such a member.
func (s *State) keepsHistories() bool { return s.Has(release04) }
