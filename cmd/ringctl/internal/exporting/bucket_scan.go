package exporting

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/internal/format/listcursor"
)

const (
	// listedKeysMin is how many keys an export lists for each partition before it scans. A scan costs a
	// request for each partition, which pays only if the partitions have about so many keys.
	listedKeysMin = 16
	// scannedBytesMax is the largest mean size of values that are scanned. A scan fetches each value
	// from all owners, and a get from only one.
	scannedBytesMax = 2 << 10
	// scanPageWithin is the longest wait for a page after which a scan continues. A member waits so
	// long for an owner that hangs, which a listing and gets avoid.
	scanPageWithin = 2 * time.Second
	// rescanAfter is how long an export lists keys after a scan has ended early.
	rescanAfter = time.Minute
)

// BucketScan lets the export of a bucket of plain values scan its partitions, which costs a
// fraction of a get for each key.
type BucketScan struct {
	// Cluster needs no retries, because the export lists the keys that a scan has failed to read.
	Cluster    records.BulkClient
	Partitions uint32
	// HasRate is true if the user or the bucket type has a rate limit. Pages then wait for the rate, so a
	// late page is no reason for gets, which would use sixteen times as much of it.
	HasRate bool
}

// CanScan reports whether a scan of a bucket of type t finds what gets with the type's defaults
// find. A scan is not linearizable, and makes do with a majority of the owners.
func CanScan(t *ringdv1.BucketType) bool {
	return !t.Strict && !t.Everywhere && counts.FitsMajority(t.R, t.N) && counts.FitsMajority(t.Pr, t.N)
}

// scanFrom queues the keys after a cursor of the listing. It reports whether it has reached the end
// of the bucket. It ends early if a page fails or is late, or if the values are large. The listing
// then continues at the returned cursor.
func (q *keyQueue) scanFrom(ctx context.Context, cursor client.Cursor) (_ client.Cursor, isDone bool) {
	at, ok := listcursor.Parse(cursor)
	if !ok {
		return cursor, false
	}
	scan := q.config.BucketScan
	bucket := q.config.Bucket
	var sections []records.Section
	for p := at.Partition; p < scan.Partitions; p++ {
		sections = append(sections, records.Section{BucketType: bucket.Type(), Partition: p})
	}
	var keys, bytes int64
	asked := time.Now()
	for page, err := range scan.Cluster.ScanAfter(ctx, sections, bucket.Name(), at.After) {
		isLate := !scan.HasRate && time.Since(asked) >= scanPageWithin
		if err != nil {
			return cursor, false
		}
		for _, record := range page.Records {
			if !q.addRecord(ctx, record) {
				return cursor, false
			}
			keys++
			bytes += records.ValueBytes(record)
		}
		at = cursorAfter(at, page)
		cursor = at.Append(nil)
		if !q.add(ctx, queueEntry{cursor: cursor}) || isLate || bytes > keys*scannedBytesMax {
			return cursor, false
		}
		asked = time.Now()
	}
	return cursor, true
}

// cursorAfter returns at, moved to the end of the next page of a scan.
func cursorAfter(at listcursor.Cursor, page records.Page) listcursor.Cursor {
	if page.Last {
		return listcursor.Cursor{Listing: at.Listing, Partition: at.Partition + 1}
	}
	if n := len(page.Records); n > 0 {
		at.Started = true
		at.After = string(page.Records[n-1].Key.GetKey())
	}
	return at
}

// addRecord queues a scanned key. It reads a key with siblings again, because a get has them in another order.
func (q *keyQueue) addRecord(ctx context.Context, record *ringdv1.Record) bool {
	if len(record.Siblings) != 1 {
		return q.addKey(ctx, string(record.Key.GetKey()))
	}
	return q.add(ctx, queueEntry{record: record})
}
