package keeper

import (
	"context"

	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// DropBucket removes the keys of a bucket from partition p, at the members that hold the partition.
func (k *Keeper) DropBucket(ctx context.Context, p ring.PartitionID, bucket replica.Key) error {
	if _, err := k.coord.WithOwners(ctx, k.node.State()); err != nil {
		return err
	}
	_, agreed, err := k.coord.BucketType(ctx, bucket.Type)
	if err != nil {
		return err
	}
	if failure := k.transfers.runAt(ctx, agreed.Ring.Epoch(), p, upkeep.NewDrop(k.config, agreed, p, bucket, k.coord.Up)); failure != nil {
		return failure
	}
	return nil
}
