package state

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
)

// Capability names a feature that a release of ringd has and an earlier one lacks. The members use
// the feature once all of them have it: see DESIGN.md of package cluster. A few capabilities depend
// on a member's flags instead.
type Capability string

// firstCapabilities are the capabilities of release 0.1 (wire version 4). Every member has them, but
// must still announce them. Otherwise members of release 0.1 would refuse to change moves, bucket
// types and settings.
const firstCapabilities Capabilities = "compared,copies,data-types,moves,rates"

// Capabilities added in release 0.2 (wire version 6).
const (
	// CapabilityAccounts means that a member can read State.Accounts and Command.ChangeAccounts.
	CapabilityAccounts Capability = "accounts"
	// CapabilityFeeds means that a member can read bucket types with a change feed, and maintains the
	// feeds' logs.
	CapabilityFeeds Capability = "feeds"
	// CapabilityGossipKeys means that a member can read State.GossipKeys and Command.StepGossipKeys.
	CapabilityGossipKeys Capability = "gossip-keys"
	// CapabilityShed means that a member's anti-entropy handles version vectors pruned by causal.Shed,
	// which removes entries that all owners have seen. A member without the capability would restore
	// such entries, and every anti-entropy session would send it the key again.
	CapabilityShed Capability = "shed"
	// CapabilityStrict means that a member can read strict bucket types, and runs Paxos for their keys.
	CapabilityStrict Capability = "strict-keys"
)

// Capabilities added in release 0.2 that depend on a member's flags. CapabilitiesOf omits them.
const (
	// CapabilityTLSOnly means that a member was started to accept only TLS. A member without this
	// capability can't enforce accounts, because it can't tell other members from callers that pose
	// as members.
	CapabilityTLSOnly Capability = "tls-only"
	// CapabilityExposed means that a member was started without --insecure, although other hosts
	// can reach it. Such a member requires authentication to stay enabled.
	CapabilityExposed Capability = "exposed"
)

// Capabilities added in release 0.3 (wire version 7).
const (
	// CapabilityGroups means that a member stores a consumer group's positions under keys that can't
	// collide with those of another bucket's group.
	CapabilityGroups Capability = "groups"
	// CapabilityVersionFloor means that a member supports Settings.VersionFloor. It is an alias of
	// another capability from the same release, to save space: a member's capability list is limited in
	// length, and also holds its services.
	CapabilityVersionFloor = CapabilityGroups
	// CapabilityDrop means that a member drops buckets, and removes the keys of deleted bucket types.
	CapabilityDrop = capabilityWire7
	// CapabilityIndexes means that a member keeps the secondary indexes of bucket types.
	CapabilityIndexes = capabilityWire7
	// CapabilityRaise means that a member can run in a cluster whose number of replicas was raised.
	CapabilityRaise = capabilityWire7
	// CapabilityRanges means that a member answers replica.Ranges, and places keys by the separator
	// of their bucket type.
	CapabilityRanges = capabilityWire7
	// CapabilityRedis means that a member carries out Redis' commands for the keys that it owns.
	CapabilityRedis = capabilityWire7
	// CapabilitySites means that a member can hold bucket types that are shared with other sites.
	CapabilitySites = capabilityWire7
	// CapabilitySparseTrees means that a member's anti-entropy can compare Merkle trees that omit
	// per-key entries (see vnode.Installed.SparseTrees).
	CapabilitySparseTrees = capabilityWire7
	// CapabilityTopics means that a member takes part in publish and subscribe.
	CapabilityTopics = capabilityWire7
)

// Capabilities added in release 0.4 (wire version 8).
const (
	// CapabilityAbsentContexts means that when a read finds no value, a member records that in the
	// causal context that it returns (causal.Context.Absent).
	CapabilityAbsentContexts = capabilityWire8
	// CapabilityBackups means that a member supports State.Backups, its commands, and the settings of
	// backups.
	CapabilityBackups = capabilityWire8
	// CapabilityCounterRemovals means that a member keeps the tombstone of removed counter increments
	// (see crdt.RemovalMeta) until the counter's stored total reflects the removal.
	CapabilityCounterRemovals = capabilityWire8
	// CapabilityGiveUp means that a member supports the command GiveUp.
	CapabilityGiveUp = capabilityWire8
	// CapabilityHistories means that a member can read State.Histories, which keeps other sites from
	// mistaking lost data for deleted data.
	CapabilityHistories = capabilityWire8
	// CapabilityHyperLogLogOnce means that a member can add to a HyperLogLog exactly once. An older
	// member would store the whole HyperLogLog in a sibling that a later merge may drop.
	CapabilityHyperLogLogOnce = capabilityWire8
	// CapabilityPatches means that a member supports replica.Write.Patch and replica.Write.IfExists. A
	// member without it would store a patch as the value, and ignore the condition.
	CapabilityPatches = capabilityWire8
	// CapabilityReceipts means that a member looks up the stored outcome (receipt) of a request with an
	// idempotency key.
	CapabilityReceipts = capabilityWire8
	// CapabilityRedisQueues means that a member supports paged Redis keys, streams, bit commands and
	// blocking commands.
	CapabilityRedisQueues = capabilityWire8
	// CapabilityRelayLag means that a member can read FlowProgress.RelayLag.
	CapabilityRelayLag = capabilityWire8
	// CapabilityShortPositions means that a member can resume a change feed from a position that was
	// compressed to fit into the id of a server-sent event.
	CapabilityShortPositions = capabilityWire8
	// CapabilityStandbys means that a member supports standby sites, which only receive writes from
	// another site. That includes read-only bucket types, full comparisons on request, and undoing
	// local writes (replica.Revert).
	CapabilityStandbys = capabilityWire8
	// CapabilityTerms means that a member supports the fields Term and Handover of replica.Sharing.
	// They track a shared bucket type's home: the only site that accepts its strict writes and
	// exactly-once increments.
	CapabilityTerms = capabilityWire8
	// CapabilityTransactions means that a member understands the locks of transactions at strict
	// keys, and renews their leases.
	CapabilityTransactions = capabilityWire8
	// CapabilityTurns means that a member supports stopping members one at a time: State.Turn and the
	// commands TakeTurn and Leave.
	CapabilityTurns = capabilityWire8
	// capabilityPolls means that a member lets the readers of a consumer group poll.
	capabilityPolls = capabilityWire8
)

// Capabilities added in release 0.5 (wire version 9).
const (
	// CapabilityBackupChecks means that a member supports the fields Backups.Token, Backups.Problem,
	// Backups.Accepted, Backup.Name and Backup.Place.
	CapabilityBackupChecks = capabilityWire9
	// CapabilityBackupPieces means that a member backs up its own partitions when the member
	// coordinating a backup asks it to, and can read backups made that way.
	CapabilityBackupPieces = capabilityWire9
	// CapabilityBlobFiles means that a member can repair the blob files of its store. No member writes
	// blob files until all have this capability, so an unfinished upgrade can be undone without
	// preparation.
	CapabilityBlobFiles = capabilityWire9
	// CapabilityRedisGroupLocks means that a member supports transaction locks on all Redis keys of a
	// hash tag.
	CapabilityRedisGroupLocks = capabilityWire9
	// CapabilityScrub means that a member supports Settings.ScrubEvery.
	CapabilityScrub = capabilityWire9
	// CapabilityWholeTransactions means that a member takes part in making backups transactionally
	// consistent, and supports Settings.BackupWholeTransactions.
	CapabilityWholeTransactions = capabilityWire9
	// CapabilityMemberScans means that a member answers replica.MemberScan.
	CapabilityMemberScans = capabilityWire10
	// capabilityOutcomes means that a member supports sequential request ids (see causal.NewSeries),
	// and strict keys that remember refused requests.
	capabilityOutcomes = capabilityWire9
)

// Capabilities added in release 0.6 (wire version 10).
const (
	// CapabilityCallSeries means that a member's entities keep one request id for each series of
	// exactly-once calls.
	CapabilityCallSeries = capabilityWire10
	// CapabilityUserLimits means that a member supports account.User.WorkRate.
	CapabilityUserLimits = capabilityWire10
	// CapabilityMovedReceipts means that a member finds the receipts of transactions, inserts and
	// calls in the partitions that these requests write.
	CapabilityMovedReceipts = capabilityWire10
	// CapabilityMessages means that a member can load entities that have an outbox or an inbox.
	CapabilityMessages = capabilityWire10
	// CapabilityQuotas means that a member measures and enforces storage quotas.
	CapabilityQuotas = capabilityWire10
)

// CapabilityCloseTypes means that a member supports CloseBucketType. It was added in release 0.7 (wire
// version 11).
const CapabilityCloseTypes = capabilityWire11

// CapabilityRejoin means that a gateway stops publishing while it is isolated, and joins as a new member
// if it was removed meanwhile. It was added in release 0.7.
const CapabilityRejoin = capabilityWire11

// CapabilityShortContexts means that a member shortens long contexts (causal.Context.Shortened), and
// can open all such contexts. It was added in release 0.7 (wire version 11).
const CapabilityShortContexts = capabilityWire11

// CapabilityRedoRecords means that a member's store completes an ingestion that a crash has interrupted.
// No member of release 0.7 ingests tables until all have this capability, so an unfinished upgrade can be
// undone without preparation.
const CapabilityRedoRecords = capabilityWire11

// CapabilityHandlerIDs means that a member gives each handler of a service its own request id. It was
// added in release 0.9 (wire version 12).
const CapabilityHandlerIDs = capabilityWire12

// Capabilities of consumer groups, added in release 0.7 (wire version 11).
const (
	// CapabilityForgetGroups means that a member forgets the consumer groups of a deleted bucket type.
	CapabilityForgetGroups = capabilityWire11
	// CapabilityPartialReceipts means that a member joins the positions in a poll's receipt with the
	// stored ones.
	CapabilityPartialReceipts = capabilityWire11
)

// capabilityWindowRaises means that a member can read State.WindowRaises and Command.WindowRaisedAt. It was
// added in release 0.9 (wire version 12).
const capabilityWindowRaises = capabilityWire12

// capabilityRevocations means that a member ends certificates with their users and members, and grants
// with their bucket types. It was added in release 0.9 (wire version 12).
const capabilityRevocations = capabilityWire12

// From wire version 7 on, all capabilities added in one version share one short name, to save
// space. Older releases limit a member's capability list to capabilitiesBytesMax bytes, of which
// 900 are reserved for the names of the member's services.
const (
	capabilityWire7 Capability = "wire-7"
	capabilityWire8 Capability = "wire-8"
	capabilityWire9 Capability = "w9"
)

// These stand for all capabilities added in releases 0.6, 0.7 and 0.9. The capability list has no space
// for another name, so no member announces them. They follow from the member's wire version: see
// Member.Has.
const (
	capabilityWire10 Capability = "w10"
	capabilityWire11 Capability = "w11"
	capabilityWire12 Capability = "w12"
)

// capabilitiesByWireVersion lists the names that a member announces from each wire version on, in
// addition to firstCapabilities. CapabilityGroups was added in release 0.3, but is listed under
// release 0.2's version 6 because it needs no newer protocol.
var capabilitiesByWireVersion = []struct {
	since uint32
	names []Capability
}{
	{5, []Capability{CapabilityAccounts, CapabilityGossipKeys, CapabilityShed}},
	{6, []Capability{CapabilityFeeds, CapabilityGroups, CapabilityStrict}},
	{7, []Capability{capabilityWire7}},
	{8, []Capability{capabilityWire8}},
	{9, []Capability{capabilityWire9}},
}

// Capabilities is a sorted, comma-separated list of capability names.
type Capabilities string

// capabilitiesBytesMax is the length of the longest Capabilities that a member may have.
const capabilitiesBytesMax = 1024

// CapabilitiesOf returns the capabilities of a member that speaks at most the given version of the
// protocol between members.
func CapabilitiesOf(wireVersion uint32) Capabilities {
	all := firstCapabilities
	for _, row := range capabilitiesByWireVersion {
		if wireVersion < row.since {
			continue
		}
		for _, name := range row.names {
			all = all.With(name)
		}
	}
	return all
}

// Names returns the capability names as a slice.
func (c Capabilities) Names() []string {
	if c == "" {
		return nil
	}
	return strings.Split(string(c), ",")
}

// With returns c with the given capability added.
func (c Capabilities) With(more Capability) Capabilities {
	names := append(c.Names(), string(more))
	slices.Sort(names)
	return Capabilities(strings.Join(slices.Compact(names), ","))
}

// Has reports whether c contains the given capability.
func (c Capabilities) Has(one Capability) bool {
	for name := range strings.SplitSeq(string(c), ",") { // must not allocate: State.Has calls this for every member
		if name == string(one) {
			return one != ""
		}
	}
	return false
}

// Validate returns an error of KindInvalid if c is too long or out of order. It accepts names that
// this release does not know, because later releases have more of them.
func (c Capabilities) Validate() error {
	if len(c) > capabilitiesBytesMax {
		return replica.Invalid("capabilities", "have %d bytes: use at most %d", len(c), capabilitiesBytesMax)
	}
	names := c.Names()
	for i, name := range names {
		if name == "" || (i > 0 && names[i-1] >= name) {
			return replica.Invalid("capabilities", "are %q: use a sorted, comma-separated list of names", c)
		}
	}
	return nil
}

// Has reports whether the member has the capability c.
func (m Member) Has(c Capability) bool {
	switch c {
	case capabilityWire10:
		return m.WireVersion >= 10
	case capabilityWire11:
		return m.WireVersion >= 11
	case capabilityWire12:
		return m.WireVersion >= 12
	}
	return m.Capabilities.Has(c)
}

// Has reports whether all members have the capability c, except for those that are permanently lost.
func (s *State) Has(c Capability) bool {
	for _, m := range s.Members {
		if !m.Gone && !m.Has(c) {
			return false
		}
	}
	return true
}

// WireVersion returns the highest version of the protocol between members that all members speak.
// It ignores members that are permanently lost. Two members may use a higher version with each
// other, if both know it.
func (s *State) WireVersion() uint32 {
	lowest := uint32(0)
	for _, m := range s.Members {
		if !m.Gone && (lowest == 0 || m.WireVersion < lowest) {
			lowest = m.WireVersion
		}
	}
	return lowest
}
