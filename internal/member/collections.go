package member

import (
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

// largeCollections is the part of a member that knows the largest collections in its store.
type largeCollections struct {
	*foundation
	data *dataStore
	// found is the result of the last search that has succeeded, or nil.
	found atomic.Pointer[[]reading.Collection]

	// Only watch uses these two. searched is the store's version before that search, and next is the end of the pause.
	searched storeVersion
	next     time.Time
}

// storeVersion changes whenever the store's content or its tables do.
type storeVersion struct {
	loggedBytes  uint64
	tableChanges int64
}

// watch keeps c.found up to date until the member stops.
func (c *largeCollections) watch() {
	if c.isGateway() || c.config.Alarms.CollectionBytes == 0 {
		return
	}
	c.update()
	clock.Every(c.ctx, c.patiently(searchEvery), c.update)
}

func (c *largeCollections) patiently(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.config.Alarms.Patience)
}

// update searches the store, if the pause is over and the store has changed.
func (c *largeCollections) update() {
	began, m := clock.Now(), c.data.storeMetrics.Load()
	version := storeVersion{m.WALBytes, m.Flushes + m.Compactions + m.Ingests}
	if began.Before(c.next) || c.found.Load() != nil && version == c.searched {
		return
	}
	agreed := c.node.State()
	search := collectionSearch{store: c.data.store, limitBytes: c.config.Alarms.CollectionBytes}
	found, err := search.run(c.ctx, agreed.BucketTypes, agreed.Ring.Partitions())
	c.next = clock.Now().Add(c.patiently(searchPauseFactor * time.Since(began)))
	if err == nil {
		c.searched = version
		c.found.Store(&found)
	} else if c.ctx.Err() == nil {
		event.CollectionsUnmeasured.Report(c.config.Logger, "error", err)
	}
}

func (c *largeCollections) read() reading.Collections {
	r := reading.Collections{LimitBytes: c.config.Alarms.CollectionBytes}
	if found := c.found.Load(); found != nil {
		r.Largest = *found
	}
	return r
}
