package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// PreparePurge makes this member's vnodes delete all that was deleted or overwritten at another member, or
// has expired, by the time upTo. It skips the members that are down, and the hints for them.
func (mr *Runner) PreparePurge(ctx context.Context) (upTo time.Time, _ error) {
	upTo, isKnown := mr.newInput().ExpiredBy()
	if !isKnown {
		return upTo, errors.New("too few members agree on the time")
	}
	if !mr.node.State().Ring.HasOwners() {
		return upTo, nil
	}
	for _, step := range []func(context.Context) error{
		mr.checkOwnsAllData, mr.deliverHints, mr.purgeRedis, mr.sweep, mr.compareWithAllOwners, mr.eraseKeyLogs,
	} {
		if err := step(ctx); err != nil {
			return upTo, err
		}
	}
	return upTo, nil
}

// checkOwnsAllData returns an error if the member may have data of former partitions, which gets no deletions.
func (mr *Runner) checkOwnsAllData(context.Context) error {
	if n := mr.Status().Former; n > 0 {
		return fmt.Errorf("the member has yet to drop its data of %d partitions that it no longer owns", n)
	}
	return nil
}

func (mr *Runner) deliverHints(ctx context.Context) error {
	_, isLate, err := mr.awaitHints(ctx)
	if isLate {
		return errors.New("hinted handoff to a member that is up has not finished")
	}
	return err
}

func (mr *Runner) purgeRedis(ctx context.Context) error {
	return mr.redis.Purge(ctx, func(bytes int) { mr.AwaitBudget(ctx, bytes) })
}

// sweep deletes the expired keys of all partitions that the member owns.
func (mr *Runner) sweep(ctx context.Context) error {
	done := make(chan bool, 1)
	mr.enqueue(upkeep.Sweep{Then: func(isComplete bool) { done <- isComplete }})
	select {
	case isComplete := <-done:
		if !isComplete {
			return errors.New("some expired keys can't be deleted")
		}
		return nil
	case <-ctx.Done():
		return cancellationError(ctx)
	}
}

// compareWithAllOwners compares each partition that the member owns with its other owners that are up.
func (mr *Runner) compareWithAllOwners(ctx context.Context) error {
	clusterState := mr.node.State()
	partitions := allPartitions(clusterState)
	errs := make([]error, len(partitions))
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, partitions, func(p ring.PartitionID) {
		owners := clusterState.Ring.Owners(p)
		for _, id := range owners {
			if id == mr.self || !slices.Contains(owners, mr.self) || !mr.coord.Reaches(id) {
				continue
			}
			if c := mr.compareWithRetries(ctx, handoff.Pair{Partition: p, Peer: id}, ""); c.err != nil {
				errs[p] = fmt.Errorf("comparing partition %d with member %s: %w", p, clusterState.NameOf(id), c.err)
			}
		}
	})
	return cmp.Or(append(errs, cancellationError(ctx))...)
}

// eraseKeyLogs removes the names of changed keys from the key logs of the member's vnodes.
func (mr *Runner) eraseKeyLogs(ctx context.Context) error {
	for _, p := range allPartitions(mr.node.State()) {
		env := replica.Envelope{To: mr.self, Epoch: mr.node.State().Ring.Epoch(), Partition: p, Message: replica.EraseKeyLog{}}
		if _, err := mr.askWithRetries(ctx, env); err != nil && replica.KindOf(err) != replica.KindNotOwner {
			return fmt.Errorf("erasing the key log of partition %d: %w", p, err)
		}
	}
	return nil
}
