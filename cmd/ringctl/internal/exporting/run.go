package exporting

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// ErrEmpty means that an export without lines has left an existing file as it was.
var ErrEmpty = errors.New("it has found no keys, and would empty the existing file")

type readResult struct {
	object client.Object
	err    error
}

// exporter holds the state of one call to Run. Its goroutines exit before Run returns.
type exporter struct {
	config Config
	out    *Output
	report Report
	last   time.Time // time of the last checkpoint
	// known holds a key that was read successfully. When a read fails, rereading this key shows whether
	// the cluster is down or only the failed key is affected.
	known atomic.Pointer[string]
	// skipRetries is set once a key has proved unreadable although the members are up. Later reads
	// then skip the long retries.
	skipRetries atomic.Bool
}

// Run exports to o, and finishes or abandons it.
func Run(ctx context.Context, o *Output, config Config) Report {
	began := time.Now()
	r := &exporter{config: config, out: o, last: began}
	r.report.Counts = o.state.Counts
	r.report.Resumed = o.state.Counts.Keys
	var stopped error
	if config.Scan != nil {
		stopped = r.scan(ctx, config.Scan)
	} else {
		stopped = r.readKeys(ctx)
	}
	if ctx.Err() != nil && stopped != nil {
		stopped = exit.ErrInterrupted
	}
	if stopped == nil {
		stopped = r.finish(ctx)
	} else if err := o.Abandon(); err != nil {
		stopped = errors.Join(stopped, err)
	}
	r.report.Stopped = stopped
	r.report.Elapsed = time.Since(began)
	return r.report
}

// finish ends an export that has read all keys.
func (ex *exporter) finish(ctx context.Context) (err error) {
	if ex.report.Keys == 0 && !ex.config.AllowEmpty && ex.out.replacesContent() {
		return errors.Join(ErrEmpty, ex.out.discard())
	}
	if ex.out.delimiter == 0 {
		return ex.out.Finish()
	}
	ex.report.SeveralRows, err = ex.out.finishTable(ctx)
	if errors.Is(err, context.Canceled) {
		return exit.ErrInterrupted
	}
	return err
}

// readKeys writes the keys of a bucket of plain values.
func (ex *exporter) readKeys(ctx context.Context) error {
	inner, cancel := context.WithCancel(ctx)
	queue := &keyQueue{exporter: ex, entries: make(chan queueEntry, ex.config.Workers)}
	cursor := ex.out.state.Cursor
	var producer sync.WaitGroup
	producer.Go(func() { queue.fill(inner, cursor) })
	var stopped error
	for p := range queue.entries {
		if stopped != nil {
			continue // drain the queue; reads in flight end by themselves
		}
		stopped = ex.take(p)
		if stopped != nil {
			cancel()
		}
	}
	cancel()
	producer.Wait()
	return stopped
}

// get reads the given key, with retries. If it keeps failing while a previously read key is still
// readable, the cluster is up, and get returns a permanentError.
func (ex *exporter) get(ctx context.Context, key string) (o readResult) {
	if ctx.Err() != nil {
		return readResult{err: ctx.Err()}
	}
	read := func(ctx context.Context) (err error) {
		o.object, err = ex.config.Bucket.Get(ctx, key, ex.config.ReadOptions...)
		return err
	}
	waits := ex.config.RetryPolicy
	if ex.skipRetries.Load() {
		waits.RetryFor = 0
	}
	o.err = waits.Do(ctx, read)
	if transient(o.err) && ctx.Err() == nil && ex.othersAnswer(ctx) {
		// The members may only just have come back, so try once more.
		waits.RetryFor = 0
		o.err = waits.Do(ctx, read)
		if transient(o.err) {
			ex.skipRetries.Store(true)
			o.err = permanentError{o.err}
		}
	}
	if o.err == nil {
		ex.known.Store(&key)
	}
	return o
}

// othersAnswer reports whether the cluster still serves other keys, by rereading one that was read
// successfully before.
func (ex *exporter) othersAnswer(ctx context.Context) bool {
	known := ex.known.Load()
	if known == nil {
		return false
	}
	options := append(slices.Clip(ex.config.ReadOptions), client.Head())
	_, err := ex.config.Bucket.Get(ctx, *known, options...)
	return err == nil || errors.Is(err, client.ErrNotFound)
}

// permanentError is the error of a key that can't be read although members answer.
type permanentError struct{ error }

// Unwrap returns the error of the last attempt.
func (e permanentError) Unwrap() error { return e.error }

func transient(err error) bool {
	_, lasting := errors.AsType[permanentError](err)
	return !lasting && retry.Transient(err)
}

// take handles the next queue entry: it writes the line of a key, or makes a checkpoint at the end
// of a page. An error stops the export.
func (ex *exporter) take(p queueEntry) error {
	switch {
	case p.err != nil:
		return p.err
	case p.record != nil:
		return ex.writeLine(lineOf(p.record, ex.config.Never), records.ValueBytes(p.record))
	case p.got == nil:
		return ex.checkpoint(p.cursor)
	}
	o := <-p.got
	switch {
	case errors.Is(o.err, client.ErrNotFound):
		ex.report.Gone++
		return nil
	case errors.Is(o.err, context.Canceled), errors.Is(o.err, client.ErrDenied):
		return o.err
	case transient(o.err):
		return fmt.Errorf("members could not be reached for %v: %w", ex.config.RetryPolicy.RetryFor, o.err)
	case o.err != nil:
		ex.report.Failed++
		ex.config.Progress.Failed(1)
		if len(ex.report.Failures) < failuresShownMax {
			ex.report.Failures = append(ex.report.Failures, lines.KeyFailure{Key: p.key, Reason: retry.Reason(o.err)})
		}
		return nil
	}
	return ex.write(p.key, o.object)
}

// checkpoint records the progress up to cursor, if a checkpoint is due.
func (ex *exporter) checkpoint(cursor client.Cursor) error {
	if ex.config.Checkpoint > 0 && time.Since(ex.last) < ex.config.Checkpoint {
		return nil
	}
	ex.last = time.Now()
	return ex.out.checkpoint(cursor, ex.report.Counts)
}

// write writes the line for a key, omitting tombstones.
func (ex *exporter) write(key string, o client.Object) error {
	e := lines.Entry{Key: key}
	bytes := int64(0)
	for _, s := range o.Siblings {
		if !s.Deleted {
			v := lines.Value{Data: s.Value, ContentType: s.ContentType, Metadata: s.Metadata}
			if !s.Expiry.IsZero() {
				v.Expiry = lines.Expiry(s.Expiry.UnixMilli())
			} else if ex.config.Never {
				v.Expiry = lines.Never
			}
			e.Values = append(e.Values, v)
			bytes += int64(len(s.Value))
		}
	}
	if len(e.Values) == 0 {
		ex.report.Gone++
		return nil
	}
	return ex.writeLine(e, bytes)
}

// writeLine writes e as one line, and adds it to the totals. The second argument is the size of its
// values.
func (ex *exporter) writeLine(e lines.Entry, bytes int64) error {
	isRedisBucket := ex.config.Scan == nil && ex.config.Bucket.Type() == redisrecord.Type
	needsPages := func(v lines.Value) bool { return redisrecord.NeedsPages(v.Data) }
	if isRedisBucket && slices.ContainsFunc(e.Values, needsPages) {
		return ErrRedisPages
	}
	if _, err := ex.out.lines.Write(e.Append(nil)); err != nil {
		return err
	}
	ex.report.Keys++
	ex.report.Bytes += bytes
	ex.config.Progress.Done(1, bytes)
	return nil
}
