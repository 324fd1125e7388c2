package deleting

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// bucketDeleter holds the state of one call to Run. Its goroutines exit before Run returns.
type bucketDeleter struct {
	config Config
	// ctx is canceled when no further deletes should start.
	ctx  context.Context
	stop context.CancelCauseFunc

	mu struct {
		sync.Mutex
		report Report
	}
}

// Run deletes all keys of a bucket. When ctx ends, it finishes the deletions that have begun.
func Run(ctx context.Context, config Config) Report {
	began := time.Now()
	r := &bucketDeleter{config: config}
	r.ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	keys := make(chan string)
	var workers sync.WaitGroup
	for range config.Workers {
		workers.Go(func() {
			for key := range keys {
				r.deleteAndCount(key)
			}
		})
	}
	everyKey := []client.ListOption{client.R(client.Quorum), client.WithUnsettled()}
	err := config.RetryPolicy.Keys(r.ctx, config.Bucket, nil, everyKey, func(page client.Page) bool {
		for _, key := range page.Names {
			select {
			case keys <- key:
			case <-r.ctx.Done():
				return false
			}
		}
		return true
	})
	close(keys)
	workers.Wait()
	report := r.mu.report
	switch {
	case ctx.Err() != nil:
		report.Stopped = exit.ErrInterrupted
	case r.ctx.Err() != nil:
		report.Stopped = context.Cause(r.ctx)
	default:
		report.Stopped = err
	}
	report.Elapsed = time.Since(began)
	return report
}

// deleteAndCount deletes one key, and counts the outcome.
func (d *bucketDeleter) deleteAndCount(key string) {
	if d.ctx.Err() != nil {
		return
	}
	bytes, err := d.delete(key)
	if retry.Transient(err) {
		if d.ctx.Err() != nil {
			return // the whole run is stopping, so don't count this key as failed
		}
		d.stop(fmt.Errorf("members could not be reached for %v: %w", d.config.RetryPolicy.RetryFor, err))
	}
	if errors.Is(err, client.ErrDenied) {
		d.stop(err) // grants cover whole buckets, so the next key would be denied too
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	report := &d.mu.report
	switch {
	case err == nil:
		report.Deleted++
		report.Bytes += bytes
		d.config.Progress.Done(1, bytes)
	case errors.Is(err, client.ErrNotFound):
		report.Gone++
	case errors.Is(err, client.ErrPrecondition), errors.Is(err, client.ErrAborted):
		report.Kept++
	default:
		report.Failed++
		d.config.Progress.Failed(1)
		if len(report.Failures) < failuresShownMax {
			report.Failures = append(report.Failures, lines.KeyFailure{Key: key, Reason: retry.Reason(err)})
		}
	}
}

// delete deletes a key, and returns the size of its values.
func (d *bucketDeleter) delete(key string) (bytes int64, err error) {
	if d.config.Clear {
		return 0, d.config.RetryPolicy.Do(d.ctx, func(ctx context.Context) error {
			return d.config.Bucket.Update(ctx, key, []client.Change{client.Clear()})
		})
	}
	var found client.Object
	err = d.config.RetryPolicy.Do(d.ctx, func(ctx context.Context) (err error) {
		// The key may be deleted already, with its tombstone on too few owners. Blocking read repair then
		// writes the tombstone to a majority.
		found, err = d.config.Bucket.Get(ctx, key, client.Head(), client.R(client.Quorum),
			client.Sloppy(false), client.RepairBlocking(true))
		return err
	})
	if err != nil {
		return 0, err
	}
	for _, s := range found.Siblings {
		bytes += int64(s.Size)
	}
	asRead := client.Replaces(found.Context)
	if d.config.Strict {
		asRead = client.IfMatch(found.Context)
	}
	// Use one request id for all attempts. If the first attempt was applied, a retry would fail its
	// IfMatch condition, but the id lets members recognize it as a duplicate.
	id := client.NewRequestID()
	return bytes, d.config.RetryPolicy.Do(d.ctx, func(ctx context.Context) error {
		_, err := d.config.Bucket.Delete(ctx, key, asRead, client.WithRequestID(id))
		return err
	})
}
