package maintenance

import (
	"context"
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// hintsWithin bounds the wait of AwaitHints. It is longer than the default of hint_every.
	hintsWithin = 15 * time.Second
	// recountHintsEvery is how often AwaitHints counts the hints of the partition that it waits for.
	recountHintsEvery = 100 * time.Millisecond
)

// AwaitHints waits, for at most hintsWithin, until this member has delivered its hints to the owners
// that are up. It returns how many hints are left. Hints that arrive meanwhile may be missed.
func (mr *Runner) AwaitHints(ctx context.Context) (left int64, _ error) {
	if mr.store == nil {
		return 0, nil
	}
	left, _, err := mr.awaitHints(ctx)
	return left, err
}

// awaitHints is AwaitHints at a storage member. isLate says that some hints are for an owner that is up.
func (mr *Runner) awaitHints(ctx context.Context) (left int64, isLate bool, _ error) {
	began := clock.Now()
	for p := range ring.PartitionID(mr.node.State().Ring.Partitions()) {
		kept, canDeliver, err := mr.countHints(ctx, p)
		for canDeliver && time.Since(began) < hintsWithin && clock.Sleep(ctx, recountHintsEvery) {
			kept, canDeliver, err = mr.countHints(ctx, p)
		}
		if err != nil {
			return 0, false, fmt.Errorf("counting the hints of partition %d: %w", p, err)
		}
		left += kept
		isLate = isLate || canDeliver
	}
	return left, isLate, nil
}

// countHints returns how many hints this member keeps for p, and whether some are for an owner that is up.
func (mr *Runner) countHints(ctx context.Context, p ring.PartitionID) (kept int64, canDeliver bool, _ error) {
	r := mr.node.State().Ring
	answer, err := mr.askWithRetries(ctx, replica.Envelope{
		To:        mr.self,
		Epoch:     r.Epoch(),
		Partition: p,
		Fallback:  true,
		Message:   replica.HintCount{},
	})
	if err != nil {
		return 0, false, err
	}
	hints, ok := answer.(replica.HintCountAnswer)
	if !ok {
		return 0, false, fmt.Errorf("unexpected answer %T", answer)
	}
	owners := r.Owners(p)
	for slot, n := range hints.Count {
		kept += n
		if n > 0 && slot < len(owners) && mr.node.Alive()[owners[slot]] {
			canDeliver = true
		}
	}
	return kept, canDeliver, nil
}
