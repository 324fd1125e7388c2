package maintenance

import (
	"context"
	"errors"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// giveBack carries out an upkeep.GiveBack, which hands over the data of a replica slot that this
// member no longer owns. It reads the partition from this member's store, and sends the slot's
// objects to the current owner, which merges them.
func (mr *Runner) giveBack(ctx context.Context, g upkeep.GiveBack) error {
	var sendErr error
	changed, selection := 0, upkeep.Selection{Of: g}
	wants := func(f vnode.Found) bool {
		if selection.Wants(f) {
			return true // the object is charged to the throttle when it is sent
		}
		mr.throttle.await(ctx, handoff.PriorityNormal, len(f.Item.Object))
		return false
	}
	readErr := mr.ownPages(ctx, g.Partition, wants, func(items []replica.Item) bool {
		op := handoff.NewSalvage(g.Partition, g.Slot, mr.self, g.Owner, items, handoff.Sending{Throttle: mr.throttle})
		if err := mr.transfers.run(ctx, g.Partition, op); err != nil {
			sendErr = err
		}
		changed += op.Changed()
		return sendErr == nil
	})
	if changed > 0 {
		event.GivenBack.Report(mr.log, "partition", g.Partition, "owner", g.Owner, "objects", changed)
	}
	if selection.Damaged > 0 {
		event.GiveBackDamaged.Report(mr.log, "partition", g.Partition, "objects", selection.Damaged)
	}
	err := errors.Join(sendErr, selection.Err, readErr, ctx.Err())
	if err != nil && ctx.Err() == nil {
		event.GiveBackFailed.Report(mr.log, "partition", g.Partition, "owner", g.Owner, "error", err)
	}
	return err
}

// ownPages is like pages for this member's store, without the hints. It reads a snapshot, because the
// member still takes writes if it owns another replica slot of the partition.
func (mr *Runner) ownPages(
	ctx context.Context,
	p ring.PartitionID,
	wanted func(vnode.Found) bool,
	handle func([]replica.Item) bool,
) error {
	snapshot, err := mr.store.Snapshot()
	if err != nil {
		return err
	}
	err = pages(ctx, snapshot, p, 0, wanted, handle)
	return errors.Join(err, snapshot.Close())
}
