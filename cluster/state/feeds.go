package state

import "github.com/ringd/ringd/replica"

// CapabilityFeeds says that a member can read bucket types with a change feed, and keeps their logs.
const CapabilityFeeds Capability = "feeds"

// CapabilityGroups says that a member keeps the positions of a group under keys that no other bucket's group can have.
const CapabilityGroups Capability = "groups"

// CapabilityShortPositions says that a member can go on from a short position in a feed.
const CapabilityShortPositions = capabilityWire8

// CheckPolls returns an error if some member would take the partitions of a group's reader between two of its polls.
func (s *State) CheckPolls() error {
	return s.checkAllHave(capabilityWire8, "in which the readers of a group can't poll")
}

// feedsSince is the version of the protocol between members that introduced CapabilityFeeds.
const feedsSince = 6

// FeedGroupsType is the strict bucket type that has the readers and positions of groups, and other records of the cluster's
// own. It is created with the first feed, or the first receipt.
const FeedGroupsType = replica.OwnType

// prepareFeed returns an error if the cluster can't keep the feed that t has or had. It creates FeedGroupsType if necessary.
func (s *State) prepareFeed(t replica.BucketType) error {
	if t.Feed == (replica.Feed{}) {
		return nil
	}
	if err := s.checkAllHave(CapabilityFeeds, "without change feeds"); err != nil {
		return err
	}
	switch groups, exists := s.BucketTypes[FeedGroupsType]; {
	case t.Name == FeedGroupsType:
		return replica.Invalid("feed_retention", "bucket type %q has the positions of readers, and can't have a feed itself", t.Name)
	case !exists:
		s.BucketTypes[FeedGroupsType] = replica.NewStrictBucketType(FeedGroupsType, s.Ring.Replicas())
		return s.claimTypeName(FeedGroupsType)
	case !groups.Linearizable:
		return replica.Errorf(replica.KindPrecondition, "change feeds need the name %q for a strict bucket type, and the cluster has another type of that name", FeedGroupsType)
	}
	return nil
}
