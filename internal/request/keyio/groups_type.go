package keyio

import (
	"context"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// StateChanger is a member that can change the cluster state: see admin.Backend.
type StateChanger interface {
	Change(ctx context.Context, change func(*state.State) (state.Command, error)) error
}

// CreateGroupsType creates state.FeedGroupsType unless it exists. The type stores the reader groups
// of change feeds and the receipts of idempotency keys.
func CreateGroupsType(ctx context.Context, m StateChanger) error {
	return m.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		switch t, exists := clusterState.BucketType(state.FeedGroupsType); {
		case !exists:
			t = replica.NewStrictBucketType(state.FeedGroupsType, clusterState.Ring.Replicas())
			create := state.Command{CreateBucketType: &t}
			_, err := clusterState.Apply(create) // dry run: keep an invalid command out of the raft log
			return create, err
		case !t.Linearizable:
			return state.Command{}, replica.Errorf(replica.KindPrecondition,
				"change feeds and idempotency keys need the name %q for a strict bucket type, and the cluster has another type of that name",
				t.Name)
		}
		return state.Command{}, nil
	})
}
