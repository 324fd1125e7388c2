package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
)

// A member's cluster state may lag behind a change that another member has acknowledged. There are
// three ways to deal with that:
//
//   - An RPC that changes the state, or plans a change, calls freshState, and fails without a leader.
//   - An RPC that shows the state calls latestState. It has to answer without a leader too, for example for a backup.
//   - Requests for data can't wait for the leader. So changes that concern them are followed by Backend.Spread.

// confirmWithin is how long latestState waits for the leader.
const confirmWithin = 2 * time.Second

// freshState returns a state that has every change which was made before the call. Its error is a gRPC status.
func freshState(ctx context.Context, b Backend) (*state.State, error) {
	clusterState, err := stateOf(b)
	if err == nil {
		err = b.Change(ctx, func(fresh *state.State) (state.Command, error) {
			clusterState = fresh
			return state.Command{}, nil
		})
	}
	return clusterState, grpcfront.StatusOf(err)
}

// latestState returns the leader's cluster state if a leader answers in time, and otherwise this
// member's own copy.
func latestState(ctx context.Context, b Backend) (clusterState *state.State, isFresh bool, err error) {
	if b.State() != nil && slices.Contains(slices.Collect(maps.Values(b.Roles())), "leader") {
		within := confirmWithin
		if deadline, ok := ctx.Deadline(); ok {
			within = min(within, time.Until(deadline)/2)
		}
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		if clusterState, err := freshState(ctx, b); err == nil {
			return clusterState, true, nil
		}
	}
	clusterState, err = stateOf(b)
	return clusterState, false, grpcfront.StatusOf(err)
}
