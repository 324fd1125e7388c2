package pebblestore

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// splitPolicy decides whether an ingestion may split a table.
//
// A new member soon has a table at every level that spans the partitions which are still to come.
// An ingested table would then stay in level 0, and be compacted through all levels. So Pebble may
// split the spanning table into two *virtual* tables, which share its file, and put the new one
// between them.
//
// A table that refers to blob files is never split. Pebble would only estimate which values each
// half uses, and could then rewrite a blob file again and again without freeing anything. Only the
// ingestion of large values can split such a table, because no table crosses into their keyspace.
//
// Pebble reads the spanning table to find the bounds of its halves. It takes a failed read for the end
// of the table, and drops that half. So a read that fails while tables are placed ends the process.
type splitPolicy struct {
	fatal func(string) // Options.Fatal
	// isOpen is false while Open completes the ingestions that the write-ahead log lists. They split nothing.
	isOpen atomic.Bool
	// isAllowed is the answer to Pebble. It must not become true during a DB.Ingest, which asks
	// twice, and panics if only the second answer allows a split.
	isAllowed atomic.Bool
	// isFlushPlacing is true during a flush that puts ingested tables into their levels.
	isFlushPlacing atomic.Bool

	mu struct {
		sync.Mutex
		ingestions int // the running calls of DB.Ingest
		// unplaced has the first key of each table of large values that Pebble was given, and has not put
		// into a level. It may do so after DB.Ingest has returned. After a failed ingestion, its keys stay.
		unplaced []string
	}
}

// configure makes Pebble ask p, and report to p after the listeners that o has.
func (p *splitPolicy) configure(o *pebble.Options) {
	o.Experimental.IngestSplit = p.isAllowed.Load
	*o.EventListener = pebble.TeeEventListener(*o.EventListener, pebble.EventListener{
		TableIngested:  p.ingested,
		FlushBegin:     func(info pebble.FlushInfo) { p.isFlushPlacing.Store(info.Ingest) },
		FlushEnd:       p.flushed,
		DataCorruption: func(info pebble.DataCorruptionInfo) { p.readFailed(info.Path, info.Details) },
	})
}

// begin is called with the tables of an ingestion, before Pebble gets them. Call end after DB.Ingest.
func (p *splitPolicy) begin(tables []storage.Table) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range tables {
		if first := t.Sets[0].Key; blobKeyRange.Contains(first) {
			p.mu.unplaced = append(p.mu.unplaced, string(first))
		}
	}
	if len(p.mu.unplaced) > 0 {
		p.isAllowed.Store(false)
	} else if p.mu.ingestions == 0 {
		p.isAllowed.Store(true)
	}
	p.mu.ingestions++
}

func (p *splitPolicy) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.ingestions--
}

func (p *splitPolicy) ingested(info pebble.TableIngestInfo) {
	for _, t := range info.Tables {
		if info.Err == nil && t.Level >= 0 { // otherwise a flush places the table
			p.placed(t.TableInfo)
		}
	}
}

func (p *splitPolicy) flushed(info pebble.FlushInfo) {
	p.isFlushPlacing.Store(false)
	for _, t := range info.Output {
		if info.Err == nil && info.Ingest {
			p.placed(t)
		}
	}
}

// placed is called for each table that an ingestion adds to a level, also for the halves of a split one.
func (p *splitPolicy) placed(t pebble.TableInfo) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.mu.unplaced, string(t.Smallest.UserKey)); i >= 0 {
		p.mu.unplaced = slices.Delete(p.mu.unplaced, i, i+1)
	}
}

// readFailed is called before Pebble learns that it can't read a file.
func (p *splitPolicy) readFailed(path string, err error) {
	if isTable(path) && p.maySplit() {
		p.fatal(fmt.Sprintf("storage: reading %s during an ingestion: %v", path, err))
	}
}

// maySplit reports whether Pebble may be splitting a table now.
func (p *splitPolicy) maySplit() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isOpen.Load() && (p.mu.ingestions > 0 || p.isFlushPlacing.Load())
}
