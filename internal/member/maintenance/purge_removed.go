package maintenance

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// Members remove deleted bucket types and unused index entries in the background. A purge has to come after
// that, because it only erases what the store has deleted.

const (
	// clearedWithin bounds the wait for the removal of deleted types. The purge then names the type, and tries again.
	clearedWithin = 15 * time.Second
	// checkClearedEvery is how often awaitClearedTypes looks at the cluster state.
	checkClearedEvery = 100 * time.Millisecond
)

// awaitClearedTypes waits until this member has removed its keys of the deleted bucket types.
func (mr *Runner) awaitClearedTypes(ctx context.Context) error {
	deadline := clock.Now().Add(clearedWithin)
	for name := range mr.node.State().DeletedTypes {
		for slices.Contains(mr.node.State().DeletedTypes[name].Holders, mr.self) {
			if clock.Now().After(deadline) || !clock.Sleep(ctx, checkClearedEvery) {
				return fmt.Errorf("the member has yet to remove its keys of the deleted bucket type %q", name)
			}
		}
	}
	return nil
}

// sweepIndexes deletes the entries of removed indexes, deleted types and former partitions. A vnode gives up
// a removed index with its next request, so each must have had one.
func (mr *Runner) sweepIndexes(ctx context.Context) error {
	for {
		hasUnused, err := vnode.HasUnusedIndexEntries(mr.store)
		if err != nil || !hasUnused {
			return err
		}
		answer, err := mr.AskOwn(ctx, 0, replica.SweepIndexes{})
		if err != nil {
			return fmt.Errorf("deleting unused index entries: %w", err)
		}
		page, _ := answer.(replica.WorkAnswer)
		mr.AwaitBudget(ctx, page.Bytes)
	}
}
