package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// CheckFitsBucketTypes returns an error of KindPrecondition if m must not run in this cluster,
// because it lacks the capability for a feature that is in use. Such a member could not read the
// state, or would treat keys wrongly. For example, it would treat strict keys like other keys, or
// look for the keys of a collection in the wrong partitions.
func (s *State) CheckFitsBucketTypes(m Member) error {
	// ifCluster refuses m if the cluster uses a feature, and m lacks its capability.
	ifCluster := func(uses bool, c Capability, refusal string) error {
		if uses && !m.Has(c) {
			return replica.Errorf(replica.KindPrecondition, refusal, m.Name)
		}
		return nil
	}
	// ifType refuses m if a bucket type uses a feature, and m lacks its capability. The error names the
	// first such type.
	names := slices.Sorted(maps.Keys(s.BucketTypes))
	ifType := func(uses func(replica.BucketType) bool, c Capability, refusal string) error {
		for _, name := range names {
			if uses(s.BucketTypes[name]) && !m.Has(c) {
				return replica.Errorf(replica.KindPrecondition, refusal, name, m.Name)
			}
		}
		return nil
	}
	return cmp.Or(
		ifType(func(t replica.BucketType) bool { return t.Feed != replica.Feed{} }, CapabilityFeeds,
			"bucket type %q has or had a change feed, and member %s runs a release without feeds: upgrade it"),
		ifCluster(s.Settings.VersionFloor != 0, CapabilityVersionFloor,
			"the cluster has a version_floor, and member %s runs a release without it: upgrade it"),
		ifCluster(len(s.WindowRaises) > 0, capabilityWindowRaises,
			"once_window was raised in this cluster, and member %s runs a release that can forget that: upgrade it"),
		ifCluster(!s.Settings.BackupWholeTransactions, CapabilityWholeTransactions,
			"the cluster has set backup_whole_transactions, and member %s runs a release without it: upgrade it"),
		ifCluster(s.usesRevocations(), capabilityRevocations,
			"the cluster has revoked certificates, and member %s runs a release that would accept them: upgrade it"),
		ifCluster(s.HasEndedGrants, capabilityRevocations,
			"grants have ended with their bucket type, and member %s runs a release that would keep them: upgrade it"),
		ifCluster(s.Settings.changesScrub(), CapabilityScrub,
			"the cluster has set scrub_every, and member %s runs a release without it: upgrade it"),
		ifCluster(s.Backups != Backups{} || s.Settings.changesBackups(), CapabilityBackups,
			"the cluster has scheduled backups, or settings for them, and member %s runs a release without them: upgrade it"),
		ifCluster(s.Backups.usesChecks(), CapabilityBackupChecks,
			"the cluster checks its scheduled backups, and member %s runs a release that can't do that: upgrade it"),
		ifType(func(t replica.BucketType) bool { return t.Separator != "" }, CapabilityRanges,
			"the bucket type %q has a separator, and member %s runs a release without collections: upgrade it"),
		ifType(func(t replica.BucketType) bool { return t.Indexes != "" }, CapabilityIndexes,
			"the bucket type %q has indexes, and member %s runs a release without them: upgrade it"),
		ifType(func(t replica.BucketType) bool { return t.Ordered }, CapabilityOrdered,
			"the bucket type %q is ordered, and member %s runs a release without ordered bucket types: upgrade it"),
		ifType(func(t replica.BucketType) bool { return t.Quotas != "" }, CapabilityQuotas,
			"the bucket type %q has a quota, and member %s runs a release without quotas: upgrade it"),
		ifCluster(len(s.DeletedTypes) > 0, CapabilityDrop,
			"a bucket type was deleted in this cluster, and member %s runs a release that can't do that: upgrade it"),
		ifCluster(len(s.ClosedTypes) > 0, CapabilityCloseTypes,
			"a bucket type is closed for its deletion, and member %s runs a release that can't do that: upgrade it"),
		ifCluster(s.StagedReplicas != 0 || s.Ring.FirstReplicas() != s.Ring.Replicas(), CapabilityRaise,
			"the number of replicas was raised in this cluster, and member %s runs a release that can't do that: upgrade it"),
		ifCluster(s.Turn != Turn{}, CapabilityTurns,
			"the members of this cluster take turns to stop, and member %s runs a release without turns: upgrade it"),
		ifCluster(s.GivenUp > 0, CapabilityGiveUp,
			"the cluster has removed a lost member by itself, and member %s runs a release that can't do that: upgrade it"),
		ifType(replica.BucketType.IsShared, CapabilitySites,
			"bucket type %q is shared with other sites, and member %s runs a release without sites: upgrade it"),
		ifType(usesTerms, CapabilityTerms,
			"the home of bucket type %q has moved, and member %s runs a release that can't track such moves: upgrade it"),
		ifType(s.usesStandbys, CapabilityStandbys,
			"bucket type %q is read-only, or was compared on request, and member %s runs a release that supports neither: upgrade it"),
		ifCluster(len(s.Histories) > 0, CapabilityHistories,
			"the cluster keeps the histories of its shared bucket types, and member %s runs a release without them: upgrade it"),
		ifCluster(s.hasRelayLags(), CapabilityRelayLag,
			"the cluster gets writes through a relay, and member %s runs a release that does not wait for them: upgrade it"),
		ifType(func(t replica.BucketType) bool { return t.Name == RedisPagesType }, CapabilityRedisQueues,
			"the bucket type %q has large Redis keys, and member %s runs a release without them: upgrade it"),
		ifType(func(t replica.BucketType) bool { return t.Linearizable }, CapabilityStrict,
			"the cluster has the strict bucket type %q, and member %s runs a release without strict bucket types: upgrade it"),
	)
}

// checkAllHave returns an error of KindPrecondition that names the members without the capability
// c. The error reads "some members run a release <lacking>: first upgrade <names>".
func (s *State) checkAllHave(c Capability, lacking string) error {
	if old := s.membersWhere(c, false); old != "" {
		return replica.Errorf(replica.KindPrecondition, "some members run a release %s: first upgrade %s", lacking, old)
	}
	return nil
}

// checkAvailable is like checkAllHave, for features of data requests. Its error is of
// KindUnavailable, with Error.Lasting set, because clients would mistake KindPrecondition for a
// failed conditional write.
func (s *State) checkAvailable(c Capability, lacking string) error {
	if s.Has(c) {
		return nil
	}
	e := replica.Errorf(replica.KindUnavailable, "%v", s.checkAllHave(c, lacking))
	e.Lasting = true
	return e
}
