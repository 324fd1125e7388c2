package member

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// loss asks this member's vnode of p whether it lacks data. If this member is not an owner of p, it lacks
// nothing. Ok is false if the vnode does not answer.
func (k *keeper) loss(ctx context.Context, agreed *state.State, p ring.PartitionID) (loss replica.Loss, ok bool) {
	if !agreed.Ring.IsOwner(p, agreed.Ring.Replicas(), k.coord.self) {
		return replica.LossNone, true
	}
	a, ok := k.askSelf(ctx, p, replica.LossStatus{}).(replica.LossAnswer)
	return a.Loss, ok
}

// Incomplete implements api.Backend.
func (m *Member) Incomplete() api.Incomplete {
	if !m.serving.Load() {
		return api.Incomplete{}
	}
	s := m.keeper.status()
	return api.Incomplete{Mending: len(s.Mending), Stuck: s.Lost}
}

// RepairIncomplete implements api.Backend.
func (m *Member) RepairIncomplete(ctx context.Context, p *ring.PartitionID, report func(api.IncompleteProgress)) error {
	k, ctx, done, err := m.beginRepair(ctx)
	if err != nil {
		return err
	}
	defer done()
	agreed := m.node.State()
	partitions, err := inScope(agreed, api.RepairScope{Partition: p})
	if err != nil {
		return err
	}
	var lacking []ring.PartitionID
	for _, p := range partitions {
		if loss, ok := k.loss(ctx, agreed, p); !ok || loss != replica.LossNone {
			lacking = append(lacking, p)
		}
	}
	noteLoss := sync.OnceValue(func() error { return m.noteLoss(ctx) })
	var mu sync.Mutex
	progress := api.IncompleteProgress{PartitionsTotal: len(lacking)}
	report(progress)
	each(ctx, agreed.Settings.TransferConcurrency, lacking, func(p ring.PartitionID) {
		accepted, err := k.acceptLoss(ctx, agreed, p, noteLoss)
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
	return ended(ctx)
}

// noteLoss tells all members that the shared bucket types are about to lose writes.
func (m *Member) noteLoss(ctx context.Context) error {
	if m.node.State().LossOfAll() == (state.Command{}) {
		return nil // that needs no leader
	}
	if err := m.node.Change(ctx, func(agreed *state.State) (state.Command, error) { return agreed.LossOfAll(), nil }); err != nil {
		return fmt.Errorf("the loss can't be recorded, and other sites would take the lost keys for deleted: %w", err)
	}
	m.node.Spread()
	return nil
}

// acceptLoss compares this member's vnode of p with all other owners. If too few of them are complete to restore
// the lost data, it calls noteLoss, and tells the vnode to accept the loss and answer reads again. It reports whether
// the vnode accepted a loss.
func (k *keeper) acceptLoss(ctx context.Context, agreed *state.State, p ring.PartitionID, noteLoss func() error) (bool, error) {
	others := slices.DeleteFunc(slices.Clone(agreed.Ring.Owners(p)), func(id ring.MemberID) bool { return id == k.coord.self })
	for _, id := range others {
		if !k.coord.Up(id) {
			return false, replica.Errorf(replica.KindUnavailable, "partition %d: member %v, another owner, can't be reached, and may have what is lost", p, id)
		}
	}
	for _, id := range others {
		if c := k.compareWithRetries(ctx, handoff.Pair{Partition: p, Peer: id}, ""); c.err != nil {
			return false, c.err
		}
	}
	a, ok := k.askSelf(ctx, p, replica.LossStatus{}).(replica.LossAnswer)
	if a.Loss == replica.LossStuck {
		if err := noteLoss(); err != nil {
			return false, err
		}
		a, ok = k.askSelf(ctx, p, replica.AcceptLoss{}).(replica.LossAnswer)
	}
	switch {
	case !ok:
		return false, replica.Errorf(replica.KindUnavailable, "partition %d: the vnode did not answer", p)
	case a.Loss == replica.LossMending:
		return false, replica.Errorf(replica.KindAborted, "partition %d: the comparison with the other owners is not complete", p)
	}
	return a.Loss == replica.LossStuck, nil
}
