package admin

import (
	"context"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// changeSerializer runs this member's changes of the cluster state one at a time, so that each can
// be checked against limits, such as bucketTypesMax, before it is proposed to raft. The check can't
// run when the log is applied: earlier releases lack it, so the members would diverge. Concurrent
// changes at different members can still exceed a limit, by one per member.
type changeSerializer struct {
	backend Backend
	permit  chan struct{} // semaphore of capacity 1
}

func newChangeSerializer(b Backend) changeSerializer {
	return changeSerializer{b, make(chan struct{}, 1)}
}

// change calls Backend.Change after the earlier changes have finished.
func (b changeSerializer) change(ctx context.Context, change func(*state.State) (state.Command, error)) error {
	select {
	case b.permit <- struct{}{}:
		defer func() { <-b.permit }()
		return b.backend.Change(ctx, change)
	case <-ctx.Done():
		return replica.Errorf(replica.KindUnavailable,
			"timed out waiting for earlier changes of the cluster state: try again")
	}
}
