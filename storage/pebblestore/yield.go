package pebblestore

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// stagedWrites is the category of the tables that Store.Stage writes.
const stagedWrites = vfs.DiskWriteCategory("staged")

// yieldPolicy decides which writers of tables and blob files call Options.Yield.
type yieldPolicy struct {
	yield func()
	// isFlushBehind is true if another memtable has filled up since the last flush began. Writes
	// would stall long before Metrics.AreCompactionsBehind shows that.
	isFlushBehind atomic.Bool
	// ingestions counts those in progress. All writes may wait for the flush that one of them needs.
	ingestions atomic.Int32
}

// listen makes p follow the flushes. Pebble creates a log whenever it replaces the memtable.
func (p *yieldPolicy) listen(events *pebble.EventListener) {
	events.WALCreated = func(pebble.WALCreateInfo) { p.isFlushBehind.Store(true) }
	events.FlushBegin = func(pebble.FlushInfo) { p.isFlushBehind.Store(false) }
}

// beforeWrite yields, unless requests are waiting for a write of the given category, or soon will be.
func (p *yieldPolicy) beforeWrite(category vfs.DiskWriteCategory) {
	switch category {
	case compactionWrites, blobRewriteWrites, stagedWrites:
		p.yield()
	case flushWrites:
		if !p.isFlushBehind.Load() && p.ingestions.Load() == 0 {
			p.yield()
		}
	}
}
