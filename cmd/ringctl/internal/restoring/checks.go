package restoring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/spotcheck"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// The cluster may lose restored records while a restore runs, or before it is resumed. The checks in this
// file keep the restore from succeeding without them.

// watchEvery is the interval between checks of the cluster. Members that all restart within it count as
// put back from snapshots.
const watchEvery = 5 * time.Second

// checkProgress removes the progress from the journal that the cluster may have lost, and gives the
// journal the evidence for this run.
func (r *restorer) checkProgress(ctx context.Context) (err error) {
	j := r.journal
	if j.hasProgress() {
		doubts, err := j.state.Evidence.Doubts(ctx, r.Cluster)
		if err != nil {
			return err
		}
		for _, d := range doubts {
			if d.BucketType == "" || j.state.Done > 0 {
				r.notef("%s: starting over", d.Reason)
				j.startOver()
				break
			}
			r.notef("%s: starting over with that bucket type", d.Reason)
			j.startOverWith(d.BucketType)
		}
	}
	if !j.hasProgress() {
		j.state.Evidence, err = spotcheck.New(ctx, r.Cluster)
	}
	return err
}

// remember adds a record to the journal's evidence, if the outcome shows that its key has a value.
func (r *restorer) remember(record *ringdv1.Record, outcome ringdv1.RestoreResponse_Outcome) {
	hasValue := outcome == ringdv1.RestoreResponse_WRITTEN || outcome == ringdv1.RestoreResponse_EQUAL ||
		outcome == ringdv1.RestoreResponse_KEPT
	// The elements of a large Redis key are restored before the key exists.
	if hasValue && !record.Deleted && !redisrecord.IsRun(record) {
		r.journal.state.Evidence.Add(record.Key, expiryOf(record))
	}
}

// expiryOf returns when the last value of a record expires, or 0 for never.
func expiryOf(record *ringdv1.Record) int64 {
	last := record.GetExpiryUnixMs()
	for _, s := range record.Siblings {
		if s.ExpiryUnixMs == 0 {
			return 0
		}
		last = max(last, s.ExpiryUnixMs)
	}
	return last
}

// watchCluster returns an error as soon as the cluster may have been rolled back, and nil when ctx ends.
func (r *restorer) watchCluster(ctx context.Context) error {
	for clock.Sleep(ctx, watchEvery) {
		// The requests of the restore report all other errors.
		if err := r.checkCluster(ctx); errors.Is(err, spotcheck.ErrRolledBack) {
			return err
		}
	}
	return nil
}

func (r *restorer) checkCluster(ctx context.Context) error {
	err := r.journal.state.Evidence.CheckCluster(ctx, r.Cluster)
	if errors.Is(err, client.ErrDenied) {
		return nil // the restored users have replaced the one who runs the restore
	}
	return err
}

// findGaps returns the buckets that were dropped during this run. A bucket that has lost only one or two
// keys gets a note instead, unless a bucket type has been deleted: clients delete keys all the time.
func (r *restorer) findGaps(ctx context.Context) ([]spotcheck.Gap, error) {
	found, err := r.journal.state.Evidence.CheckKeys(ctx, r.Cluster)
	if err != nil || len(found.Gaps) == 0 {
		return nil, err
	}
	var ring *ringdv1.RingResponse
	err = r.Cluster.Retry(ctx, func(ctx context.Context) (err error) {
		ring, err = r.Cluster.Client.Admin().Ring(ctx, &ringdv1.RingRequest{Partition: new(uint32)})
		return err
	})
	if err != nil || ring.LastTypeDeletion != r.lastTypeDeletion {
		return found.Gaps, err
	}
	first := found.Gaps[0]
	gaps := slices.DeleteFunc(found.Gaps, func(g spotcheck.Gap) bool { return g.IsFew })
	if len(gaps) == 0 {
		r.notef("some restored keys have been deleted since, such as in %s", first)
	}
	return gaps, nil
}

// errGaps returns the error for buckets that have lost restored keys.
func errGaps(gaps []spotcheck.Gap) error {
	where := gaps[0].String()
	if len(gaps) > 1 {
		where += fmt.Sprintf(" and %d other buckets", len(gaps)-1)
	}
	return fmt.Errorf("restored keys are gone from %s: they were dropped or deleted during the restore", where)
}
