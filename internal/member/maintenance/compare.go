package maintenance

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// compareTries bounds the attempts at an anti-entropy session while one of the two vnodes is overloaded.
	compareTries = 40
	// comparePause is the average pause between two attempts at an anti-entropy session. The actual
	// pause is random, so that two owners that have tried to compare with each other at the same
	// moment don't collide again.
	comparePause = 500 * time.Millisecond
	// differencesMax is the highest number of differing keys that a report lists for one partition.
	differencesMax = 1000
)

// inScope returns the partitions that a request covers. It returns an error if the request names a
// partition or a bucket type that does not exist.
func inScope(clusterState *state.State, what reports.RepairScope) ([]ring.PartitionID, error) {
	if what.BucketType != "" {
		if _, ok := clusterState.BucketType(what.BucketType); !ok {
			return nil, replica.NoBucketType(what.BucketType)
		}
	}
	if err := clusterState.CheckOwners(); err != nil {
		return nil, err
	}
	n := clusterState.Ring.Partitions()
	if what.Partition != nil {
		if int(*what.Partition) >= n {
			return nil, replica.Invalid("partition", "there is no partition %d: use 0 to %d", *what.Partition, n-1)
		}
		return []ring.PartitionID{*what.Partition}, nil
	}
	return allPartitions(clusterState), nil
}

func allPartitions(clusterState *state.State) []ring.PartitionID {
	all := make([]ring.PartitionID, clusterState.Ring.Partitions())
	for p := range all {
		all[p] = ring.PartitionID(p)
	}
	return all
}

// Repair compares this member's partitions with the other members that hold them, and repairs the differences.
func (mr *Runner) Repair(ctx context.Context, what reports.RepairScope, report func(reports.RepairProgress)) error {
	clusterState := mr.node.State()
	partitions, err := inScope(clusterState, what)
	if err != nil {
		return err
	}
	wanted := make(map[ring.PartitionID]bool, len(partitions))
	for _, p := range partitions {
		wanted[p] = true
	}
	var pairs []handoff.Pair
	for _, pair := range upkeep.Pairs(clusterState, mr.self, mr.coord.Reaches) {
		if wanted[pair.Partition] {
			pairs = append(pairs, pair)
		}
	}
	var mu sync.Mutex
	progress := reports.RepairProgress{SessionsTotal: len(pairs)}
	report(progress)
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, pairs, func(pair handoff.Pair) {
		c := mr.compareWithRetries(ctx, pair, what.BucketType)
		mu.Lock()
		defer mu.Unlock()
		if c.err == nil {
			progress.SessionsDone++
		} else {
			progress.SessionsFailed++
			progress.LastError = c.err
		}
		progress.KeysDiffered += c.progress.Differed
		progress.ObjectsSent += c.progress.Done
		progress.BytesSent += c.progress.Bytes
		progress.BytesRead += c.progress.Read
		report(progress)
	})
	return cancellationError(ctx)
}

func (mr *Runner) compareWithRetries(ctx context.Context, pair handoff.Pair, bucketType string) antiEntropyResult {
	return retryWhileBusy(ctx, func() antiEntropyResult { return mr.compare(ctx, pair, bucketType) })
}

// retryWhileBusy retries an anti-entropy session while one of the two vnodes is busy. Attempts that
// fail because another session is running don't count toward compareTries.
func retryWhileBusy(ctx context.Context, compare func() antiEntropyResult) antiEntropyResult {
	tries := 0
	for {
		c := compare()
		if replica.ReasonOf(c.err) != replica.ReasonBeingCompared {
			tries++
		}
		if !c.busy || tries == compareTries {
			return c
		}
		if !clock.Sleep(ctx, time.Duration((0.5+rand.Float64())*float64(comparePause))) {
			return c
		}
	}
}

// cancellationError returns the error for a request that was cancelled, or nil if ctx has not ended.
func cancellationError(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	return replica.Errorf(replica.KindUnavailable,
		"the member is stopping, or the request has timed out or was cancelled")
}

// Verify compares the replicas of each key, and changes nothing. If the parameter list is true, the
// reports name the keys that differ.
func (mr *Runner) Verify(
	ctx context.Context, what reports.RepairScope, list bool, report func(reports.VerifyProgress),
) error {
	clusterState := mr.node.State()
	partitions, err := inScope(clusterState, what)
	if err != nil {
		return err
	}
	everywhere := len(upkeep.CopyHolders(clusterState)) > 0
	most := 0
	if list {
		most = differencesMax
	}
	var mu sync.Mutex
	progress := reports.VerifyProgress{PartitionsTotal: len(partitions)}
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, partitions, func(p ring.PartitionID) {
		var copies []ring.MemberID
		if everywhere {
			copies = mr.coord.Fallbacks(clusterState, p, clusterState.Ring.Replicas())
		}
		v := handoff.NewVerify(handoff.VerifyConfig{
			Partition:      p,
			Owners:         clusterState.Ring.Owners(p),
			Copies:         copies,
			Types:          upkeep.Holders(clusterState, p),
			BucketType:     what.BucketType,
			SecondLook:     handoff.SecondLook,
			DifferencesMax: most,
			Throttle:       mr.throttle,
		})
		rerr := mr.transfers.run(ctx, p, v)
		found := v.Report()
		mu.Lock()
		defer mu.Unlock()
		progress.PartitionsDone++
		progress.KeysCompared += found.Keys
		progress.KeysDiffer += found.Differ
		progress.Differences = differences(p, found.Differences)
		progress.Unreachable = nil
		if rerr != nil {
			progress.Unreachable = []string{rerr.Error()}
		}
		report(progress)
	})
	return cancellationError(ctx)
}

func differences(p ring.PartitionID, found []handoff.Difference) []reports.Difference {
	var out []reports.Difference
	for _, d := range found {
		difference := reports.Difference{Key: d.Key, Partition: p}
		for _, c := range d.Copies {
			difference.Copies = append(difference.Copies, reports.DifferenceCopy{
				Owner:   c.Owner,
				Corrupt: c.Bad,
				Object:  c.Object,
			})
		}
		out = append(out, difference)
	}
	return out
}

// CheckTrees checks the Merkle trees of this member's vnode of p against its records. If p is nil,
// it checks all vnodes.
func (mr *Runner) CheckTrees(ctx context.Context, p *ring.PartitionID, report func(reports.TreeProgress)) error {
	clusterState := mr.node.State()
	partitions, err := inScope(clusterState, reports.RepairScope{Partition: p})
	if err != nil {
		return err
	}
	var own []ring.PartitionID
	for _, p := range partitions {
		if clusterState.Ring.IsOwner(p, clusterState.Ring.Replicas(), mr.self) {
			own = append(own, p)
		}
	}
	var mu sync.Mutex
	progress := reports.TreeProgress{PartitionsTotal: len(own)}
	report(progress)
	forEachConcurrently(ctx, clusterState.Settings.TransferConcurrency, own, func(p ring.PartitionID) {
		check, err := mr.checkTree(ctx, p)
		mu.Lock()
		defer mu.Unlock()
		progress.PartitionsDone++
		progress.KeysChecked += check.Records
		progress.EntriesWrong += len(check.Wrong)
		progress.SumsWrong += check.Hashes
		progress.KeysCorrupt += check.Corrupt
		progress.Wrong = check.Wrong
		progress.Failed = nil
		if err != nil {
			progress.Failed = []string{fmt.Sprintf("partition %d: %v", p, err)}
		}
		report(progress)
	})
	return cancellationError(ctx)
}
