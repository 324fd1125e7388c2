package records

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/patience"
)

// DefaultWorkers is how many pages or batches are on their way at once. Each has about 1 MiB.
const DefaultWorkers = 4

// timeoutMin is the least time that a page or a batch may take. It is the work of hundreds of ordinary requests.
const timeoutMin = 30 * time.Second

// Cluster is a cluster whose records are read or stored.
type Cluster struct {
	Client *client.Client
	// Patience says how long to wait for members that are away.
	Patience patience.Patience
	// Timeout bounds each call, if it is above timeoutMin.
	Timeout time.Duration
	// Workers is how many calls are on their way at once, at least 1.
	Workers int
}

// Retry calls attempt until it succeeds, fails for good, or the patience ends. An attempt ends when ctx does.
func (c Cluster) Retry(ctx context.Context, attempt func(context.Context) error) error {
	return c.Patience.Do(ctx, func(context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, max(c.Timeout, timeoutMin))
		defer cancel()
		return attempt(ctx)
	})
}

// Page is some records of one section.
type Page struct {
	Section Section
	Records []*ringdv1.Record
	// Last says that the section ends with this page.
	Last bool
	err  error
}

// Scan yields the pages of the sections in order. If bucket is not empty, only that bucket is read. An error is the
// last thing that Scan yields.
func (c Cluster) Scan(ctx context.Context, sections []Section, bucket string) iter.Seq2[Page, error] {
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
				readers.Go(func() { c.read(ctx, section, bucket, pages) })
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

// read sends the pages of one section.
func (c Cluster) read(ctx context.Context, s Section, bucket string, pages chan<- Page) {
	ask := &ringdv1.ScanRequest{BucketType: s.BucketType, Bucket: []byte(bucket), Partition: s.Partition}
	for more := true; more; more = ask.Cursor != nil {
		var got *ringdv1.ScanResponse
		err := c.Retry(ctx, func(ctx context.Context) (err error) {
			got, err = c.Client.Scan(ctx, ask)
			return err
		})
		if err != nil {
			err = fmt.Errorf("reading partition %d of bucket type %s: %w", s.Partition, s.BucketType, err)
		}
		ask.Cursor = got.GetCursor()
		select {
		case pages <- Page{Section: s, Records: got.GetRecords(), Last: ask.Cursor == nil, err: err}:
		case <-ctx.Done():
			return
		}
	}
}
