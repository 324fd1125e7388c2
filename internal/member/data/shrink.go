package data

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage/pebblestore"
)

const (
	// shrinkEvery is how often the shrinker looks at the store. All partitions are searched for tombstones in that time.
	shrinkEvery = time.Minute
	// A store is quiet if it has logged at most quietBytes in that time. A busier one compacts by itself.
	quietBytes = 1 << 20
	// Shrinking rewrites the store. It takes at least shrinkKeysMin forgotten keys, and one for each shrinkBytesPerKey of the
	// store, which bounds what it adds to the cost of a deletion.
	shrinkKeysMin     = 5000
	shrinkBytesPerKey = 16 << 10
)

// shrinker gives disk space back after many keys were deleted and the store has fallen quiet. Only writes trigger the store's
// own compactions, so it would keep the deleted values.
type shrinker struct {
	// reaped returns how many tombstones the member has removed since its start.
	reaped  func() int64
	metrics func() pebblestore.Metrics
	shrink  func(context.Context) error
	log     *slog.Logger
}

// run works until ctx ends.
func (s *shrinker) run(ctx context.Context) {
	var reapedBefore int64  // at the last shrinking
	var loggedBefore uint64 // at the last look
	for clock.Sleep(ctx, shrinkEvery) {
		reaped, store := s.reaped(), s.metrics()
		isQuiet := store.WALBytes-loggedBefore <= quietBytes
		loggedBefore = store.WALBytes
		if !isQuiet || reaped-reapedBefore < max(shrinkKeysMin, int64(store.DataBytes/shrinkBytesPerKey)) {
			continue
		}
		reapedBefore = reaped
		if err := s.shrink(ctx); err != nil && ctx.Err() == nil {
			event.ReclaimFailed.Report(s.log, "error", err)
		}
	}
}
