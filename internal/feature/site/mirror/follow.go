package mirror

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/internal/feature/site/pass"
)

const (
	reportEvery = time.Second
	// maintenanceEvery is how often feed positions are stored and due comparisons are started. After a
	// restart, the changes since the stored positions are read again.
	maintenanceEvery = 10 * time.Second
)

// follower is a copier that follows the source's change feed to keep its share of the keys up to
// date.
type follower struct {
	*copier
	progress *progress
}

// Copy keeps the job's part of a mirror up to date, until ctx ends or something fails. It reports
// its status once a second.
func Copy(ctx context.Context, job Job, report func(pass.Status)) error {
	return withCopier(ctx, job, func(ctx context.Context, c *copier) error { return c.follow(ctx, report) })
}

// CopyFrom is like Copy, but sends its requests through ask instead of job.Line. The caller must
// deliver them to an [Answerer].
func CopyFrom(ctx context.Context, job Job, ask RequestFunc, report func(pass.Status)) error {
	return newCopier(job, ask).follow(ctx, report)
}

func (c *copier) follow(ctx context.Context, report func(pass.Status)) error {
	f := &follower{c, newProgress(c.sections(), c.sectionCount(), c.runtime().Wall)}
	reportStatus := func(context.Context) error {
		report(f.status())
		return nil
	}
	return f.together(ctx, f.repeated(reportEvery, reportStatus), f.run)
}

func (f *follower) run(ctx context.Context) error {
	if _, err := f.readUnbroken(ctx, nil); err != nil {
		return err
	}
	if err := f.raiseCeiling(ctx); err != nil { // must be stored before a handover can complete
		return err
	}
	first, err := f.begin(ctx)
	if err != nil {
		return err
	}
	return f.together(ctx,
		f.repeated(maintenanceEvery, f.compareDue),
		f.repeated(maintenanceEvery, func(ctx context.Context) error {
			return f.store(ctx, f.progress.takeAdvanced(), false)
		}),
		f.repeated(maintenanceEvery, f.raiseCeiling),
		func(ctx context.Context) error { return f.copyBatches(ctx, newBatch(first)) },
	)
}

// begin loads or creates the feed positions of each section (subset of the keys), and returns the
// first batch of changes.
func (f *follower) begin(ctx context.Context) (*mirrorpb.Changes, error) {
	source, err := f.source.describe(ctx)
	if err != nil {
		return nil, err
	}
	if err := each(ctx, f.runtime(), keysAtOnce, f.progress.sections, func(
		ctx context.Context, _ int, s sectionID,
	) error {
		return f.resume(ctx, s, source)
	}); err != nil {
		return nil, err
	}
	request := &mirrorpb.Follow{Positions: make(map[uint32][]byte)}
	var anew []sectionID
	for _, s := range f.progress.sections {
		positions := f.progress.checkpoint(s).Positions
		request.Sections = append(request.Sections, uint32(s))
		maps.Copy(request.Positions, positions)
		if len(positions) == 0 {
			anew = append(anew, s)
		}
	}
	first, err := f.source.follow(ctx, request)
	if err != nil || len(anew) == 0 {
		return first, err
	}
	f.progress.advance(changeBatch{Changes: first}) // the first batch has positions, but no keys
	return first, f.store(ctx, anew, true)
}

func (f *follower) resume(ctx context.Context, s sectionID, source *mirrorpb.Description) error {
	stored, err := f.readCheckpoint(ctx, s)
	if err != nil {
		return err
	}
	at, err := f.resumeAt(stored, source)
	if asked := f.Link.Types[f.Type.Name].CompareAsked; asked > at.Asked {
		at.Asked = asked
		at.IsAsked = true
		at.Bucket = nil
		at.Key = nil
	}
	f.progress.resume(s, at)
	if len(at.Positions) > 0 {
		// Store the checkpoint right away. The stored one may refer to an earlier demotion of the
		// source, and a promotion must not rely on it. Also, a mirror that can't store its progress
		// must fail rather than appear healthy.
		return f.storeCheckpoint(ctx, s, at, false)
	}
	return err
}

func (f *follower) store(ctx context.Context, sections []sectionID, isFirst bool) error {
	return each(ctx, f.runtime(), keysAtOnce, sections, func(ctx context.Context, _ int, s sectionID) error {
		return f.storeCheckpoint(ctx, s, f.progress.checkpoint(s), isFirst)
	})
}

// changeBatch is a batch of changes from the source's feed. Until the batch is copied, the mirror's
// lag is measured from the time in the field since.
type changeBatch struct {
	*mirrorpb.Changes
	since time.Time
}

func newBatch(changes *mirrorpb.Changes) changeBatch {
	return changeBatch{changes, clock.Now().Add(-time.Duration(changes.BacklogMs) * time.Millisecond)}
}

// copyBatches copies batches of changes until an error occurs. It fetches each batch while the
// previous one is being copied.
func (f *follower) copyBatches(ctx context.Context, next changeBatch) (err error) {
	for err == nil {
		last := next
		err = f.together(ctx, func(ctx context.Context) error {
			return f.copyBatch(ctx, last)
		}, func(ctx context.Context) error {
			changes, err := f.source.follow(ctx, new(mirrorpb.Follow))
			if err == nil {
				next = newBatch(changes)
			}
			return err
		})
	}
	return err
}

func (f *follower) copyBatch(ctx context.Context, b changeBatch) error {
	entries, err := f.unpackEntries(b.Entries)
	if err != nil {
		return err
	}
	f.progress.fallBehind(b.since)
	if err := f.copyKeys(ctx, entries, feedLimits); err != nil {
		return err
	}
	f.progress.advance(b)
	return nil
}

// compareDue compares the sections (subsets of the keys) that are due, and copies the keys that
// differ. This performs both the initial copy and the daily comparison.
func (f *follower) compareDue(ctx context.Context) error {
	due := slices.DeleteFunc(slices.Clone(f.progress.sections), func(s sectionID) bool {
		return !f.progress.checkpoint(s).isDue(f.runtime().Wall())
	})
	return each(ctx, f.runtime(), sectionsAtOnce, due, func(ctx context.Context, _ int, s sectionID) error {
		at := f.progress.checkpoint(s)
		return f.compare(ctx, s, f.unpackKey(&mirrorpb.Key{
			Bucket: at.Bucket,
			Key:    at.Key,
		}), func(found comparedPage) error {
			if err := f.copyKeys(ctx, found.toCopy, f.comparisonLimits()); err != nil {
				return err
			}
			f.progress.recordCompared(s, found.next)
			return f.store(ctx, []sectionID{s}, false)
		})
	})
}

func (f *follower) status() pass.Status {
	out := f.progress.status()
	for _, count := range [...]*int{&out.Unsettled, &out.Behind, &out.Copying, &out.Comparing} {
		*count = f.inCells(*count, len(f.progress.sections))
	}
	out.Cells = len(f.Cells)
	out.KeysUnderWay = int(f.keysInFlight.Load())
	out.SentKeys = f.copiedKeys.Load()
	out.SentBytes = f.copiedBytes.Load()
	return out
}
