package data

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/reading"
)

const (
	// searchEvery is how often a member searches for large collections, at most. The patience of the alarms multiplies it.
	searchEvery = time.Minute
	// searchPauseFactor is how many times as long as a search the pause after it lasts, at least. So searches take at most
	// 1% of one core. The patience multiplies it, too.
	searchPauseFactor = 100
)

// LargeCollections is the part of a member that knows the largest collections in its store.
type LargeCollections struct {
	data       *Store
	limitBytes int64
	patience   float64
	// found is the result of the last search that has succeeded, or nil.
	found atomic.Pointer[[]reading.Collection]

	// Only watch uses these two. searched is the store's version before that search, and next is the end of the pause.
	searched storeVersion
	next     time.Time
}

// NewLargeCollections returns the search for the collections in d that come near limitBytes, the size that raises the alarm.
// If limitBytes is 0, nothing is searched. The pauses between searches are multiplied by patience.
func NewLargeCollections(d *Store, limitBytes int64, patience float64) *LargeCollections {
	return &LargeCollections{data: d, limitBytes: limitBytes, patience: patience}
}

// storeVersion changes whenever the store's content or its tables do.
type storeVersion struct {
	loggedBytes  uint64
	tableChanges int64
}

// Watch keeps c.found up to date until the member stops.
func (c *LargeCollections) Watch(ctx context.Context) {
	if c.limitBytes == 0 {
		return
	}
	c.update(ctx)
	clock.Every(ctx, c.patiently(searchEvery), func() { c.update(ctx) })
}

func (c *LargeCollections) patiently(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.patience)
}

// update searches the store, if the pause is over and the store has changed.
func (c *LargeCollections) update(ctx context.Context) {
	began, m := clock.Now(), c.data.storeMetrics.Load()
	version := storeVersion{m.WALBytes, m.Flushes + m.Compactions + m.Ingests}
	if began.Before(c.next) || c.found.Load() != nil && version == c.searched {
		return
	}
	agreed := c.data.config.Node.State()
	search := collectionSearch{store: c.data.engine, limitBytes: c.limitBytes}
	found, err := search.run(ctx, agreed.BucketTypes, agreed.Ring.Partitions())
	c.next = clock.Now().Add(c.patiently(searchPauseFactor * time.Since(began)))
	if err == nil {
		c.searched = version
		c.found.Store(&found)
	} else if ctx.Err() == nil {
		event.CollectionsUnmeasured.Report(c.data.config.Logger, "error", err)
	}
}

// Read returns the result of the last search.
func (c *LargeCollections) Read() reading.Collections {
	r := reading.Collections{LimitBytes: c.limitBytes}
	if found := c.found.Load(); found != nil {
		r.Largest = *found
	}
	return r
}
