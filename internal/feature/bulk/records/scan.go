package records

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// DefaultWorkers is the default number of scan or store requests in flight. Each carries about 1
// MiB.
const DefaultWorkers = 4

// timeoutMin is the minimum timeout for scanning a page or storing a batch. Each does the work of
// hundreds of ordinary requests.
const timeoutMin = 30 * time.Second

// BulkClient is a client for scanning and storing a cluster's records in bulk.
type BulkClient struct {
	Client *client.Client
	// RetryPolicy says how long to wait for members that are down.
	RetryPolicy retry.Policy
	// Timeout is the time limit of each request. Values below timeoutMin are raised to it.
	Timeout time.Duration
	// Workers is the number of concurrent requests, at least 1. With 1, a scan does not read ahead.
	Workers int
}

// Retry calls attempt until it succeeds, fails permanently, or the retry policy gives up. An
// attempt ends when ctx does.
func (c BulkClient) Retry(ctx context.Context, attempt func(context.Context) error) error {
	return c.RetryPolicy.Do(ctx, func(context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, max(c.Timeout, timeoutMin))
		defer cancel()
		return attempt(ctx)
	})
}

// Page is one batch of scanned records, all from the same Section.
type Page struct {
	Section Section
	Records []*ringdv1.Record
	// Last is true if the section ends with this page.
	Last bool
	// IsTypeDeleted marks the page at which a backup has found the bucket type deleted. Scan never sets it.
	IsTypeDeleted bool
	// next is the cursor of the page after this one.
	next *ringdv1.ScanCursor
	err  error
}

// Scan yields the records of the given sections (partitions of a bucket type) in order, page by
// page. If bucket is not empty, only that bucket is read. The sequence ends after an error.
func (c BulkClient) Scan(ctx context.Context, sections []Section, bucket string) iter.Seq2[Page, error] {
	return c.ScanAfter(ctx, sections, bucket, "")
}

// ScanAfter is like Scan, but the first section begins after a key of the bucket, unless that key is empty.
func (c BulkClient) ScanAfter(ctx context.Context, sections []Section, bucket, key string) iter.Seq2[Page, error] {
	pagesOf := func(ctx context.Context, s Section) iter.Seq[Page] {
		if key != "" && s == sections[0] {
			return c.pages(ctx, s, bucket, &ringdv1.ScanCursor{Bucket: []byte(bucket), After: []byte(key)})
		}
		return c.pages(ctx, s, bucket, nil)
	}
	if c.Workers > 1 {
		return c.scanAhead(ctx, sections, pagesOf)
	}
	return func(yield func(Page, error) bool) {
		for _, s := range sections {
			for page := range pagesOf(ctx, s) {
				if !yield(page, page.err) || page.err != nil {
					return
				}
			}
		}
	}
}

// scanAhead is Scan with several sections being read concurrently.
func (c BulkClient) scanAhead(
	ctx context.Context, sections []Section, pagesOf func(context.Context, Section) iter.Seq[Page],
) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		var readers sync.WaitGroup
		defer readers.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var reading []chan Page
		for rest := sections; len(rest) > 0 || len(reading) > 0; {
			for ; len(rest) > 0 && len(reading) < c.Workers; rest = rest[1:] {
				section, pages := rest[0], make(chan Page, 1)
				reading = append(reading, pages)
				readers.Go(func() {
					for page := range pagesOf(ctx, section) {
						select {
						case pages <- page:
						case <-ctx.Done():
							return
						}
					}
				})
			}
			var page Page
			select {
			case page = <-reading[0]:
			case <-ctx.Done():
				page.err = ctx.Err()
			}
			if !yield(page, page.err) || page.err != nil {
				return
			}
			if page.Last {
				reading = reading[1:]
			}
		}
	}
}

// pages yields the pages of one section, from a cursor that may be nil. A page with an error is the last.
func (c BulkClient) pages(ctx context.Context, s Section, bucket string, from *ringdv1.ScanCursor) iter.Seq[Page] {
	return func(yield func(Page) bool) {
		page := Page{next: from}
		for more := true; more; {
			got, err := c.readPage(ctx, s, bucket, page.next)
			page = Page{
				Section: s,
				Records: got.GetRecords(),
				Last:    got.GetCursor() == nil,
				next:    got.GetCursor(),
				err:     err,
			}
			stop := c.keepPlace(ctx, page, bucket)
			more = yield(page) && !page.Last
			stop()
		}
	}
}

func (c BulkClient) readPage(
	ctx context.Context, s Section, bucket string, cursor *ringdv1.ScanCursor,
) (got *ringdv1.ScanResponse, _ error) {
	err := c.Retry(ctx, func(ctx context.Context) (err error) {
		got, err = c.Client.Scan(ctx, &ringdv1.ScanRequest{
			BucketType: s.BucketType,
			Bucket:     []byte(bucket),
			Partition:  s.Partition,
			Cursor:     cursor,
			RedisParts: true,
		})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading partition %d of bucket type %s: %w", s.Partition, s.BucketType, err)
	}
	return got, nil
}

// renewEvery is the interval between the keep-alive requests of keepPlace. It is a quarter of the
// time for which the cluster remembers an idle scan of a large Redis key.
const renewEvery = 30 * time.Second

// keepPlace handles a page that ends in the middle of a large Redis key. The cluster keeps its scan
// state for such a key only briefly, so keepPlace periodically requests the next page until the
// returned function is called.
func (c BulkClient) keepPlace(ctx context.Context, page Page, bucket string) (stop func()) {
	if n := len(page.Records); n == 0 || page.Last || !redisrecord.IsPart(page.Records[n-1]) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for clock.Sleep(ctx, renewEvery) {
			_, _ = c.readPage(ctx, page.Section, bucket, page.next) // only a keep-alive: the scan reads this page again, and reports errors then
		}
	})
	return func() {
		cancel()
		renewing.Wait()
	}
}
