package feed

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// surveyEveryMax bounds the pause between two scans of all consumer groups. With a short
	// retention, the pause is the retention divided by surveysPerRetention.
	surveyEveryMax      = time.Minute
	surveysPerRetention = 16
	// surveyIntervalFactor is the minimum pause between two scans of all consumer groups, as a
	// multiple of the last scan's duration.
	surveyIntervalFactor = 4
)

// GroupMonitor periodically scans all consumer groups, for metrics and alarms. It also removes
// the keys of deleted groups and of the groups of deleted bucket types. The zero value is ready for use.
type GroupMonitor struct {
	last atomic.Pointer[[]GroupStatus]
}

// Groups returns the status of the consumer groups as of the last scan. The caller must not change
// the result.
func (w *GroupMonitor) Groups() []GroupStatus {
	if last := w.last.Load(); last != nil {
		return *last
	}
	return nil
}

// Run scans the consumer groups periodically until ctx ends. While isInCharge returns false, Run
// skips the scans, and Groups returns nil.
func (w *GroupMonitor) Run(ctx context.Context, g GroupManager, isInCharge func() bool) {
	var stored, ended time.Time
	var took time.Duration
	clock.Every(ctx, time.Second, func() {
		if !isInCharge() {
			w.last.Store(nil)
			ended = time.Time{}
			return
		}
		began := clock.Now()
		if began.Sub(ended) < max(surveyEvery(g.Cluster.State()), surveyIntervalFactor*took) {
			return
		}
		survey, err := g.Survey(ctx)
		if err != nil {
			// The scan has failed, usually because a partition lacks a majority of its owners. The
			// groups' progress is unknown, so assume that they have made none since the last scan.
			survey.Groups = afterStall(w.Groups(), clock.Now().Sub(stored))
		}
		w.last.Store(&survey.Groups)
		stored = clock.Now()
		took = stored.Sub(began)
		_ = g.removeLeftovers(ctx, survey) // the next scan finds the rest
		ended = clock.Now()
	})
}

// afterStall returns a copy of groups, updated as if they had made no progress for the given
// duration.
func afterStall(groups []GroupStatus, by time.Duration) []GroupStatus {
	groups = slices.Clone(groups)
	for i := range groups {
		groups[i].Lag += by
		groups[i].ExpiresIn = max(groups[i].ExpiresIn-by, 0)
	}
	return groups
}

func surveyEvery(clusterState *state.State) time.Duration {
	every := surveyEveryMax
	for _, t := range clusterState.BucketTypes {
		if t.Feed.IsOn() {
			every = min(every, t.Feed.Retention/surveysPerRetention)
		}
	}
	return every
}
