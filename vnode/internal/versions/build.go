package versions

import (
	"slices"
	"time"

	"github.com/ringd/ringd/storage"
)

// Tables are built by scanning the records, a page at a time, between the requests. The reads that a complete table might
// have spared pay for the pages. So a busy vnode has its table soon, and an idle one does no work.
//
// Batches update a table while it is built. The scan and the batches both note a record as it is at that moment, so
// their order does not matter.

const (
	// recordsPerMiss is how many records are scanned for each read. They take about as long as the read.
	recordsPerMiss = 32
	// pageRecords and pageBytes bound a page, which holds up the executor's requests for about half a millisecond.
	pageRecords, pageBytes = 256, 128 << 10
	// pagesPerStep bounds the pages of one step.
	pagesPerStep = 2
)

// missed notes a read in a partition that has no complete table, and begins a table if there is none.
func (ts *Tables) missed(partition uint32) {
	if ts.tables[partition] == nil {
		if ts.now.Before(ts.pausedUntil[partition]) || !ts.reserve(tableBytes) {
			return
		}
		delete(ts.pausedUntil, partition)
		t := &table{partition: partition}
		t.next, _ = storage.DataRange(partition)
		ts.tables[partition], ts.building = t, append(ts.building, t)
	}
	ts.credit = min(ts.credit+recordsPerMiss, pagesPerStep*pageRecords)
}

// Begin begins a step: it makes the tables read from engine, and scans the pages that reads have paid for. The engine must
// have all batches that were reported to Applied.
func (ts *Tables) Begin(now time.Time, engine storage.Reader) {
	ts.now, ts.Reader = now, engine
	ts.probed = nil
	for ts.credit > 0 && len(ts.building) > 0 {
		ts.credit -= pageRecords
		ts.scanPage(ts.building[0])
	}
}

// scanPage adds the next page of records to a table. An error of the disk only suspends the table: the vnode meets the
// error, and reports it, when it reads the record itself.
func (ts *Tables) scanPage(t *table) {
	ts.usage.Pages++
	_, upper := storage.DataRange(t.partition)
	var next []byte
	records, size, hasRoom := 0, 0, true
	err := ts.Scan(t.next, upper, func(key, record []byte) bool {
		if records == pageRecords || size >= pageBytes {
			next = slices.Clone(key)
			return false
		}
		records, size = records+1, size+len(key)+len(record)
		hasRoom = ts.set(t, key, record)
		return hasRoom
	})
	if err != nil || !hasRoom {
		ts.suspend(t.partition)
		return
	}
	if t.next = next; t.isComplete() {
		ts.building = slices.Delete(ts.building, 0, 1)
	}
}
