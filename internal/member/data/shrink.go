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
	// shrinkEvery is how often the shrinker checks whether to shrink the store. It matches the time
	// that the member takes to search all partitions for tombstones.
	shrinkEvery = time.Minute
	// quietBytes is the most that a store may write to its log between two checks, and still count
	// as quiet. A busier store compacts by itself.
	quietBytes = 1 << 20
	// Shrinking rewrites the whole store, so it waits until enough keys were removed: at least
	// shrinkKeysMin, and at least one for every shrinkBytesPerKey bytes of the store.
	shrinkKeysMin     = 5000
	shrinkBytesPerKey = 16 << 10
)

// shrinker frees disk space when keys were deleted and the store then gets few writes. Without
// it, the deleted values would stay on disk, because only writes trigger the store's own
// compactions.
type shrinker struct {
	// reaped returns how many tombstones the member has removed since its start.
	reaped  func() int64
	metrics func() pebblestore.Metrics
	shrink  func(context.Context) error
	// reclaimValues frees the space of deleted large values. These can fill the store, and still be
	// too few to make it shrink.
	reclaimValues func(context.Context) error
	log           *slog.Logger
}

// run periodically checks whether the store is worth shrinking, and shrinks it, until ctx ends.
func (s *shrinker) run(ctx context.Context) {
	var reapedBefore int64  // tombstones removed, as of the last time that the store was shrunk
	var loggedBefore uint64 // bytes written to the write-ahead log, as of the last check
	for clock.Sleep(ctx, shrinkEvery) {
		reaped, store := s.reaped(), s.metrics()
		isQuiet := store.WALBytes-loggedBefore <= quietBytes
		loggedBefore = store.WALBytes
		if !isQuiet {
			continue
		}
		free := s.reclaimValues
		if reaped-reapedBefore >= max(shrinkKeysMin, int64(store.DataBytes/shrinkBytesPerKey)) {
			reapedBefore = reaped
			free = s.shrink
		}
		if err := free(ctx); err != nil && ctx.Err() == nil {
			event.ReclaimFailed.Report(s.log, "error", err)
		}
	}
}
