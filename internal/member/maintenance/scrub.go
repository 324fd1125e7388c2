package maintenance

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage/pebblestore"
)

// storedScrubProgress is an upkeep.ScrubRecord as it is stored, in JSON.
type storedScrubProgress struct {
	Format int `json:"format"`
	upkeep.ScrubRecord
	// Key is ScrubRecord.After, encoded as its bucket type, bucket and key name.
	Key [3][]byte `json:"after"`
}

const scrubFormat = 1

// loadScrub returns the saved scrub progress. If that is missing, unreadable or corrupt, it returns
// the zero record, which restarts the scrub schedule.
func loadScrub(s *pebblestore.Scrubber) upkeep.ScrubRecord {
	var stored storedScrubProgress
	encoded, err := s.Load()
	if err == nil {
		err = datadir.Verify(encoded)
	}
	if err == nil {
		err = json.Unmarshal(encoded, &stored)
	}
	if err != nil || stored.Format != scrubFormat {
		return upkeep.ScrubRecord{}
	}
	stored.After = replica.Key{Type: string(stored.Key[0]), Bucket: string(stored.Key[1]), Key: string(stored.Key[2])}
	return stored.ScrubRecord
}

// saveScrub persists the scrub progress r.
func (mr *Runner) saveScrub(r upkeep.ScrubRecord) error {
	key := [3][]byte{[]byte(r.After.Type), []byte(r.After.Bucket), []byte(r.After.Key)}
	encoded, err := json.Marshal(storedScrubProgress{Format: scrubFormat, ScrubRecord: r, Key: key})
	if err != nil {
		return err
	}
	return mr.scrubber.Save(datadir.WithChecksumField(encoded))
}

// scrubTables checks the store's table files for corruption, resuming at do.Record and stopping
// after about do.For. It returns the updated progress.
func (mr *Runner) scrubTables(ctx context.Context, do upkeep.ScrubTables) (upkeep.ScrubRecord, error) {
	r, cursor := &do.Record, &do.Record.Tables
	files, err := mr.scrubber.Files()
	if err != nil {
		return *r, err
	}
	if cursor.Last == 0 && len(files) > 0 {
		cursor.Last = files[len(files)-1].Number
	}
	files = slices.DeleteFunc(files, func(f pebblestore.TableFile) bool {
		return f.Number <= cursor.After || f.Number > cursor.Last
	})
	cursor.BytesLeft = 0
	for _, f := range files {
		cursor.BytesLeft += f.Bytes
	}
	pace, until := mr.pacer(ctx), clock.Now().Add(do.For)
	for _, f := range files {
		err := mr.scrubber.Check(ctx, f, pace, func() {
			r.Findings++
			cursor.After = f.Number
			_ = mr.saveScrub(*r) // repair the table even if the scrub progress can't be saved
		})
		if err != nil {
			if ctx.Err() == nil {
				event.StoreError.Report(mr.log, "detail", "scrub: "+err.Error())
			}
			return *r, err
		}
		cursor.After = f.Number
		cursor.BytesRead += f.Bytes
		cursor.BytesLeft -= f.Bytes
		if clock.Now().After(until) {
			return *r, nil
		}
	}
	cursor.IsDone = true
	return *r, nil
}

// pacedBytes is how many bytes a scrub takes from the throttle at a time. If it took single blocks,
// it would be starved by transfers, which take whole messages.
const pacedBytes = 256 << 10

// pacer returns a function that waits until the throttle allows a read.
func (mr *Runner) pacer(ctx context.Context) func(bytes int) error {
	owed := 0
	return func(bytes int) error {
		owed += bytes
		if owed >= pacedBytes {
			mr.throttle.await(ctx, handoff.PriorityLow, owed)
			owed = 0
		}
		return ctx.Err()
	}
}

// StartScrub begins a scrub, unless one is in progress. It returns how many scrubs were completed before.
func (mr *Runner) StartScrub(ctx context.Context) (completed int, _ error) {
	if mr.scrubber == nil {
		return 0, replica.Errorf(replica.KindPrecondition, "can't scrub: the member is a gateway, and stores nothing")
	}
	if err := mr.node.State().CheckOwners(); err != nil {
		return 0, err
	}
	done := make(chan int, 1)
	mr.enqueue(upkeep.StartScrub{Then: func(completed int) { done <- completed }})
	select {
	case completed = <-done:
		return completed, nil
	case <-ctx.Done():
		return 0, cancellationError(ctx)
	}
}
