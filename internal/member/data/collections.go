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
	// searchEvery, multiplied by LargeCollections.intervalScale, is the least time between two
	// searches for large collections.
	searchEvery = time.Minute
	// searchPauseFactor keeps searches below 1% of one core: the pause after a search is at least
	// this many times as long as the search. LargeCollections.intervalScale scales this pause, too.
	searchPauseFactor = 100
)

// LargeCollections tracks the largest collections (keys with a common prefix) in a member's store.
type LargeCollections struct {
	data          *Store
	limitBytes    int64
	intervalScale float64
	// found is the result of the last search that has succeeded, or nil.
	found atomic.Pointer[[]reading.Collection]

	// searched is the store's version at the start of the last successful search. The field next is the
	// earliest time for another search. Only Watch's goroutine uses these two fields.
	searched storeVersion
	next     time.Time
}

// NewLargeCollections returns a LargeCollections for d. limitBytes is the size of a collection that
// raises the alarm. If it is 0, the store is never searched. The pauses between searches are
// multiplied by intervalScale.
func NewLargeCollections(d *Store, limitBytes int64, intervalScale float64) *LargeCollections {
	return &LargeCollections{data: d, limitBytes: limitBytes, intervalScale: intervalScale}
}

// storeVersion is a value that changes with each write to the store, and with each change of its tables.
type storeVersion struct {
	loggedBytes  uint64
	tableChanges int64
}

func (d *Store) version() storeVersion {
	m := d.storeMetrics.Load()
	return storeVersion{m.WALBytes, m.Flushes + m.Compactions + m.Ingests}
}

// Watch periodically searches the store for large collections, until ctx ends.
func (c *LargeCollections) Watch(ctx context.Context) {
	if c.limitBytes == 0 {
		return
	}
	c.update(ctx)
	clock.Every(ctx, c.scaled(searchEvery), func() { c.update(ctx) })
}

func (c *LargeCollections) scaled(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.intervalScale)
}

// update searches the store for large collections, if the next search is due and the store has
// changed since the last one.
func (c *LargeCollections) update(ctx context.Context) {
	began := clock.Now()
	version := c.data.version()
	isUnchanged := c.found.Load() != nil && version == c.searched
	if began.Before(c.next) || isUnchanged {
		return
	}
	clusterState := c.data.config.Node.State()
	search := collectionSearch{store: c.data.engine, limitBytes: c.limitBytes}
	found, err := search.run(ctx, clusterState.BucketTypes, clusterState.Ring.Partitions())
	c.next = clock.Now().Add(c.scaled(searchPauseFactor * time.Since(began)))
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
