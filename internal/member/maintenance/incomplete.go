package maintenance

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// loss asks this member's vnode of partition p whether it has lost data. It returns LossNone if the
// member does not own p. The second result is false if the vnode does not answer.
func (mr *Runner) loss(
	ctx context.Context, clusterState *state.State, p ring.PartitionID,
) (loss replica.Loss, ok bool) {
	if !clusterState.Ring.IsOwner(p, clusterState.Ring.Replicas(), mr.self) {
		return replica.LossNone, true
	}
	a, ok := mr.askAboutLoss(ctx, p, replica.LossStatus{})
	return a.Loss, ok
}

// askAboutLoss sends a message to this member's vnode of p, and reports whether the vnode has answered it.
func (mr *Runner) askAboutLoss(ctx context.Context, p ring.PartitionID, m replica.Message) (replica.LossAnswer, bool) {
	answer, _ := mr.AskOwn(ctx, p, m)
	loss, ok := answer.(replica.LossAnswer)
	return loss, ok
}

// RepairIncomplete makes this member's vnode of p answer reads again after a loss of data, even if
// the other owners can't restore all of it. If p is nil, it does so for all vnodes.
func (mr *Runner) RepairIncomplete(
	ctx context.Context, p *ring.PartitionID, report func(reports.IncompleteProgress),
) error {
	clusterState := mr.node.State()
	partitions, err := inScope(clusterState, reports.RepairScope{Partition: p})
	if err != nil {
		return err
	}
	var lacking []ring.PartitionID
	for _, p := range partitions {
		if loss, ok := mr.loss(ctx, clusterState, p); !ok || loss != replica.LossNone || len(mr.failedRestores(p)) > 0 {
			lacking = append(lacking, p)
		}
	}
	recordLoss := sync.OnceValue(func() error { return mr.recordLoss(ctx) })
	var mu sync.Mutex
	progress := reports.IncompleteProgress{PartitionsTotal: len(lacking)}
	report(progress)
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, lacking, func(p ring.PartitionID) {
		accepted, err := mr.acceptLoss(ctx, clusterState, p, recordLoss)
		mu.Lock()
		defer mu.Unlock()
		progress.Failed = nil
		switch {
		case err != nil:
			progress.Failed = []string{err.Error()}
		case accepted:
			progress.Accepted = append(progress.Accepted, p)
		default:
			progress.Complete = append(progress.Complete, p)
		}
		report(progress)
	})
	return cancellationError(ctx)
}

// recordLoss records in the cluster state that the bucket types shared with other sites are about
// to lose writes. Without this record, those sites would conclude that the missing keys were
// deleted.
func (mr *Runner) recordLoss(ctx context.Context) error {
	if mr.node.State().LossOfAll() == (state.Command{}) {
		return nil // there is nothing to record, so no leader is needed
	}
	err := mr.node.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		return clusterState.LossOfAll(), nil
	})
	if err != nil {
		return fmt.Errorf("the loss can't be recorded in the cluster state, so other sites would treat the lost keys as deleted: %w", err)
	}
	mr.node.Spread()
	return nil
}

// acceptLoss compares this member's vnode of p with all other owners. If too few of them have all
// their data, the vnode can't be restored. acceptLoss then calls recordLoss, and tells the vnode to
// answer reads again despite the loss. It reports whether the vnode accepted a loss.
func (mr *Runner) acceptLoss(
	ctx context.Context, clusterState *state.State, p ring.PartitionID, recordLoss func() error,
) (bool, error) {
	others := slices.DeleteFunc(slices.Clone(clusterState.Ring.Owners(p)), func(id ring.MemberID) bool {
		return id == mr.self
	})
	for _, id := range others {
		if !mr.coord.Up(id) {
			return false, replica.Errorf(replica.KindUnavailable,
				"partition %d: member %v, another owner, can't be reached, and may have the lost data", p, id)
		}
	}
	hasReplaced, err := mr.replaceCorrupt(ctx, p, recordLoss)
	if err != nil {
		return false, err
	}
	if !slices.Contains(clusterState.Ring.Owners(p), mr.self) {
		return hasReplaced, nil
	}
	// Make two passes of anti-entropy over the owners. The last owner may send an object that only
	// the first owner knows to be outdated, and the second pass corrects that.
	for _, id := range slices.Repeat(others, 2) {
		if c := mr.compareWithRetries(ctx, handoff.Pair{Partition: p, Peer: id}, ""); c.err != nil {
			return false, c.err
		}
	}
	a, ok := mr.askAboutLoss(ctx, p, replica.LossStatus{})
	if a.Loss == replica.LossStuck {
		if err := recordLoss(); err != nil {
			return false, err
		}
		a, ok = mr.askAboutLoss(ctx, p, replica.AcceptLoss{})
	}
	switch {
	case !ok:
		return false, replica.Errorf(replica.KindUnavailable, "partition %d: the vnode did not answer", p)
	case a.Loss == replica.LossMending:
		return false, replica.Errorf(replica.KindAborted,
			"partition %d: the data loss can't be accepted yet: anti-entropy with the other owners is not complete", p)
	}
	return hasReplaced || a.Loss == replica.LossStuck, nil
}

func (mr *Runner) failedRestores(p ring.PartitionID) []*handoff.Restore {
	mr.machine.Lock()
	defer mr.machine.Unlock()
	return mr.machine.FailedRestores(p)
}

// replaceCorrupt handles the corrupt records of p that have too few intact copies for a safe
// restore: it restores them from the remaining copies. It reports whether there were such records.
func (mr *Runner) replaceCorrupt(ctx context.Context, p ring.PartitionID, recordLoss func() error) (bool, error) {
	ops := mr.failedRestores(p)
	for _, op := range ops {
		if err := recordLoss(); err != nil {
			return false, err
		}
		op.AcceptLoss()
		if err := mr.transfers.run(ctx, p, op); err != nil {
			return false, err
		}
		key := op.Key()
		event.LossAccepted.Report(mr.log, "partition", p, "type", key.Type, "bucket", key.Bucket, "key", key.Key)
	}
	return len(ops) > 0, nil
}
