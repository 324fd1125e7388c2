package state

import "github.com/ringd/ringd/replica"

// CheckKeepsReceipts returns an error if the cluster can't store receipts: the recorded outcomes of
// requests with an idempotency key.
func (s *State) CheckKeepsReceipts() error {
	if t, exists := s.BucketTypes[FeedGroupsType]; exists && !t.Linearizable {
		return replica.Errorf(replica.KindPrecondition,
			"can't store idempotency keys, because the bucket type %q is not strict: delete it, so that the cluster can create its own", t.Name)
	}
	return s.CheckOldMembers(Command{CreateBucketType: new(replica.NewStrictBucketType(FeedGroupsType, s.Ring.Replicas()))})
}
