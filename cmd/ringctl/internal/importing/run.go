package importing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// Config configures an import.
type Config struct {
	// Cluster is the target, with the concurrency and the retry policy. If the retries for one line are
	// exhausted, the import stops, because the next line would fail too.
	Cluster records.BulkClient
	// BucketTypes lists the bucket types that lines may be stored in.
	BucketTypes []*ringdv1.BucketType
	// BucketType and Bucket are where the lines go. If Bucket is empty, each line has to name its own.
	BucketType, Bucket string
	// IsBucketTypeChosen is set if the user has named BucketType. A line that names another then fails.
	IsBucketTypeChosen bool
	// Options apply to every put. ReadOptions apply to the reads that precede a put.
	Options     []client.PutOption
	ReadOptions []client.GetOption
	// Overwrite makes imported values replace a key's existing values. Otherwise both are kept, as
	// siblings, or the line fails if the bucket type has no siblings.
	Overwrite bool
	// Journal, if not nil, records the progress. It is saved once per Checkpoint interval, and at the
	// end.
	Journal    *Journal
	Checkpoint time.Duration
	// Errors gets all failures, as lines of JSON. It may be nil.
	Errors io.Writer
	// Progress counts what was stored and what failed. It may be nil.
	Progress *progress.Meter
}

// Report is the outcome of an import. It counts input lines, even if a line holds several values.
type Report struct {
	// Stored, Failed and Expired count the lines of this run that were stored, that failed, and
	// that were left out because all their values have expired. Resumed counts the lines that
	// earlier runs have done, blank ones included.
	Stored, Failed, Expired, Resumed int64
	// Beside counts the lines that were stored as siblings, beside a key's existing values.
	Beside int64
	// Count holds the number of lines and distinct keys in the whole source, including lines that
	// earlier runs imported. It is zero if the import stopped early.
	Count KeyCount
	// Bytes is the size of the values that were stored.
	Bytes   int64
	Elapsed time.Duration
	// Failures lists the first failures, in source order.
	Failures []Failure
	// Stopped says why the import ended before the end of the source. It is nil if the import reached the end.
	Stopped error
	// Resumable is true if a journal was saved from which a later run can resume.
	Resumable bool
	// Note is an optional warning, for example that the journal could not be written.
	Note string
}

// Failure is a line that was not stored.
type Failure struct {
	Number int64
	Name   string
	// Key is empty if it could not be read.
	Key string
	Err error
}

// importer holds the state of one call to Run. Its goroutines exit before Run returns.
type importer struct {
	config     Config
	tracker    *itemTracker
	order      *perKeyQueue
	keyCounter *keyCounter // updated only by importer.read
	// ctx is canceled when no further writes should start.
	ctx  context.Context
	stop context.CancelCauseFunc

	mu struct {
		sync.Mutex
		report Report
		// dropped counts the items that were abandoned when the import stopped.
		dropped int
		// failing is set once a write to Config.Errors has failed, so that this is reported only once.
		failing bool
	}
}

// Run imports s. The report lists the lines that failed. When ctx ends, Run finishes the writes that have
// begun.
func Run(ctx context.Context, s *Source, config Config) Report {
	began := time.Now()
	replaces := config.Overwrite || slices.ContainsFunc(config.BucketTypes, (*ringdv1.BucketType).GetLastWriteWins)
	r := &importer{
		config:     config,
		tracker:    newItemTracker(config.Journal, replaces),
		order:      newPerKeyQueue(),
		keyCounter: newKeyCounter(keysInMemoryMax),
	}
	r.ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	defer context.AfterFunc(r.ctx, r.tracker.close)()
	if config.Journal != nil {
		r.mu.report.Resumed = config.Journal.Through() - int64(len(config.Journal.state.Failed))
	}
	resumed := newResumeVerifier(config.Journal) // before a checkpoint changes the journal
	items := make(chan Item)
	window := newInFlightLimiter(config.Cluster.Workers)
	presence := r.newPresenceCheck()
	var workers sync.WaitGroup
	for range config.Cluster.Workers {
		workers.Go(func() {
			for item := range items {
				for more := true; more; item, more = r.order.next(item.Entry.ID()) {
					window.do(func() { r.storeItem(item) })
				}
			}
		})
	}
	ended := make(chan struct{})
	var checkpoints sync.WaitGroup
	if config.Journal != nil {
		checkpoints.Go(func() { r.checkpoints(ended) })
	}
	batches := r.startBatches(window, items)
	complete, failure := r.read(s, resumed, presence, items, batches)
	failure = cmp.Or(failure, presence.wait())
	batches.finish()
	close(items)
	workers.Wait()
	close(ended)
	checkpoints.Wait()
	report := r.mu.report
	switch {
	case failure != nil:
		report.Stopped = failure
	case ctx.Err() != nil && (!complete || r.mu.dropped > 0):
		report.Stopped = exit.ErrInterrupted
	case ctx.Err() == nil:
		report.Stopped = context.Cause(r.ctx)
	}
	if count := r.keyCounter.finish(); report.Stopped == nil {
		report.Count = count
	}
	r.conclude(&report)
	report.Elapsed = time.Since(began)
	return report
}

// read passes the items of s to the workers or the batcher. It reports whether it reached the end
// of s.
func (im *importer) read(
	s *Source, resumed resumeVerifier, presence *presenceCheck, items chan<- Item, batches *batcher,
) (complete bool, err error) {
	// Files and pipes must yield even the items that an earlier run stored, because counting keys and
	// verifying a resumed pipe need them. A directory skips these items, unless their keys are checked.
	isText := s.examine != nil
	for item, err := range s.Items(func(number int64) bool { return !isText && presence.through == 0 && im.tracker.done(number) }) {
		if err != nil {
			return false, err
		}
		if isText {
			im.keyCounter.add(item)
		}
		if s.Identity == "" && im.config.Journal != nil {
			item.checksum = checksumOf(item)
		}
		done := im.tracker.done(item.Number)
		if err := resumed.check(item, done); err != nil {
			return false, err
		}
		if done && item.Entry.Key != "" {
			im.remember(item.Entry)
			presence.add(item)
		}
		if item.Number == presence.through {
			if err := presence.wait(); err != nil {
				return false, err
			}
		}
		if !done {
			im.tracker.admit(item.Number, item.Size)
		}
		if im.ctx.Err() != nil {
			return false, nil
		}
		if done {
			continue
		}
		if item.Blank {
			im.tracker.finish(item, true)
			continue
		}
		if !im.order.begin(item) || batches.take(item) {
			continue
		}
		select {
		case items <- item:
		case <-im.ctx.Done():
			return false, nil
		}
	}
	return true, resumed.end()
}

// storeItem stores one item, or reports why the item can't be stored.
func (im *importer) storeItem(item Item) {
	if im.ctx.Err() != nil {
		im.drop(item)
		return
	}
	entry, err := item.Entry, item.Err
	if err == nil && !dropExpired(&entry, time.Now()) {
		im.expired()
		im.tracker.finish(item, true)
		return
	}
	bytes := 0
	if err == nil {
		bytes, err = im.store(im.ctx, entry, item.unsure)
	}
	im.end(item, bytes, err)
}

// end records the result of an item, and the size of its values.
func (im *importer) end(item Item, bytes int, err error) {
	if err == nil {
		im.stored(bytes)
		im.remember(item.Entry)
		im.tracker.finish(item, true)
		return
	}
	if retry.Transient(err) {
		if im.ctx.Err() != nil {
			im.drop(item)
			return
		}
		im.stop(fmt.Errorf("members could not be reached for %v: %w", im.config.Cluster.RetryPolicy.RetryFor, err))
	}
	if errors.Is(err, client.ErrDenied) {
		im.stop(err) // grants cover whole buckets, so the next key would be denied too
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Field == "quota" {
		im.stop(err) // the next key would be refused too
	}
	im.failed(Failure{item.Number, item.Name, item.Entry.Key, err})
	im.tracker.finish(item, false)
}

// drop abandons an item because the import is stopping. A resumed import will process it again.
func (im *importer) drop(item Item) {
	im.tracker.drop(item.Size)
	im.mu.Lock()
	defer im.mu.Unlock()
	im.mu.dropped++
}

func (im *importer) retry(ctx context.Context, attempt func(context.Context) error) error {
	return im.config.Cluster.RetryPolicy.Do(ctx, attempt)
}

// checkpoints saves the journal periodically until the given channel is closed.
func (im *importer) checkpoints(ended <-chan struct{}) {
	tick := time.NewTicker(im.config.Checkpoint)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if !im.save() {
				return
			}
		case <-ended:
			return
		}
	}
}

// save writes the journal, and reports whether it succeeded.
func (im *importer) save() bool {
	if err := im.config.Journal.save(im.tracker.snapshot()); err != nil {
		im.mu.Lock()
		defer im.mu.Unlock()
		im.mu.report.Note = fmt.Sprintf("the import's progress can't be recorded (%v): if it is interrupted, a later one starts over", err)
		return false
	}
	return true
}

// conclude saves the journal if the import is incomplete, and removes it otherwise.
func (im *importer) conclude(report *Report) {
	if im.config.Journal == nil {
		return
	}
	if report.Stopped != nil || report.Failed > 0 {
		report.Resumable = im.save()
		if !report.Resumable {
			report.Note = im.mu.report.Note
		}
		return
	}
	if err := im.config.Journal.remove(); err != nil && report.Note == "" {
		report.Note = fmt.Sprintf("the journal could not be removed: %v", err)
	}
}
