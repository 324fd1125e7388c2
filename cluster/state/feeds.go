package state

import "github.com/ringd/ringd/replica"

// FeedGroupsType is the strict bucket type that stores the readers and positions of consumer
// groups, and the cluster's other internal records. It is created with the first feed or
// idempotency receipt.
const FeedGroupsType = replica.OwnType

// prepareFeed returns an error if t has change feed settings that the cluster can't support. It
// creates the bucket type FeedGroupsType if necessary.
func (s *State) prepareFeed(t replica.BucketType) error {
	if t.Feed == (replica.Feed{}) {
		return nil
	}
	switch groups, exists := s.BucketTypes[FeedGroupsType]; {
	case t.Name == FeedGroupsType:
		return replica.Invalid("feed_retention",
			"bucket type %q stores the positions of feed readers, and can't have a feed itself", t.Name)
	case !exists:
		s.BucketTypes[FeedGroupsType] = replica.NewStrictBucketType(FeedGroupsType, s.Ring.Replicas())
		return s.claimTypeName(FeedGroupsType)
	case !groups.Linearizable:
		return replica.Errorf(replica.KindPrecondition,
			"change feeds need the name %q for a strict bucket type, and the cluster has another type of that name",
			FeedGroupsType)
	}
	return nil
}
