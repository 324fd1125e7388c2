package member

import (
	"context"

	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var _ request.Dropper = (*Member)(nil)

// DropBucket implements request.Dropper.
func (m *Member) DropBucket(ctx context.Context, p ring.PartitionID, bucket replica.Key) error {
	k, ctx, done, err := m.beginRepair(ctx)
	if err != nil {
		return err
	}
	defer done()
	if _, err := k.coord.withOwners(ctx, m.node.State()); err != nil {
		return err
	}
	_, agreed, err := k.coord.bucketType(ctx, bucket.Type)
	if err != nil {
		return err
	}
	if failure := k.transfers.runAt(ctx, agreed.Ring.Epoch(), p, upkeep.NewDrop(k.config, agreed, p, bucket, k.coord.Up)); failure != nil {
		return failure
	}
	return nil
}
