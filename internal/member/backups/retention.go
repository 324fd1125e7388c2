package backups

import (
	"context"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// keyLogShare limits the key logs that a member retains for backups to 1/keyLogShare of its store.
// Reading a longer log would cost about as much as reading the partition.
const keyLogShare = 16

// keyLogBytesMax returns how much the key log of one vnode may grow between two backups.
func (c Config) keyLogBytesMax() int64 {
	r := c.Node.State().Ring
	var owned int64
	for p := range ring.PartitionID(r.Partitions()) {
		if _, isOwner := r.SlotOf(p, c.Self); isOwner {
			owned++
		}
	}
	return c.StoreBytes() / keyLogShare / max(1, owned)
}

// retainKeyLog makes the vnode keep the entries after mark for the next backup, and trim those that
// it has kept for this one.
func (r ownReplica) retainKeyLog(ctx context.Context, mark keyLogCheckpoint, bytesMax int64) error {
	for {
		answer, err := ask[replica.RetainKeyLogAnswer](ctx, r, replica.RetainKeyLog{From: mark.Next, BytesMax: bytesMax})
		if err != nil || answer.Done {
			return err
		}
		if err := r.pace(ctx, pacedBytes); err != nil {
			return err
		}
	}
}
