package restoring

import (
	"errors"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// namedMax limits how many failed records are reported individually. The same limit applies to
// records skipped because their key already has a value.
const namedMax = 10

// segmentTally adds the outcomes of one segment to the report and to the journal. Only Run's goroutine uses it.
type segmentTally struct {
	*restorer
	segment string
	// done counts the leading records of the segment that are restored.
	done int64
	// runs counts the records stored so far for a large Redis key that is not complete yet. A resumed
	// restore must send them again, so t.done does not count them yet.
	runs int
	// hasFailure is true once the cluster has refused a record. t.done then stays as it is, so that a
	// resumed restore retries the record.
	hasFailure bool
	// position is the segment's share of restorer.read.
	position int64
}

// skip counts the leading records that an earlier run has restored.
func (t *segmentTally) skip(done int64) {
	t.done = done
	t.report.Resumed += done
}

// skipFinished counts a segment that an earlier run has finished.
func (t *segmentTally) skipFinished(done int64) {
	t.skip(done)
	t.moveTo(done, nil)
}

// add counts a batch that was stored.
func (t *segmentTally) add(b *inFlightBatch) {
	t.report.Deleted += int64(b.stored.Pruned)
	done := t.runs + len(b.Records)
	for i, result := range b.stored.Results {
		t.runs++
		if !redisrecord.IsRun(b.Records[i]) {
			t.runs = 0
		}
		if result.Err == nil {
			t.count(b.Records[i], result.Outcome)
			t.remember(b.Records[i], result.Outcome)
			continue
		}
		t.hasFailure = true
		t.report.Failed++
		if t.report.Failed <= namedMax {
			t.notef("%s failed: %s", describe(b.Records[i]), retry.Reason(result.Err))
		}
	}
	if !t.hasFailure {
		t.done += int64(done - t.runs)
		t.record(segmentProgress{Done: t.done})
	}
	t.touch(b.Records)
	t.moveTo(b.read, b.Records)
}

// end records how the segment has ended. The pipeline has read it.
func (t *segmentTally) end(from *pipeline, err error) {
	t.deletions += from.deletions
	for i, bucket := range t.Buckets {
		if !from.missing[bucket] && !slices.Contains(t.journal.state.Found, i) {
			t.journal.state.Found = append(t.journal.state.Found, i)
		}
	}
	switch {
	case errors.Is(err, backupfile.ErrCorrupt) && t.segment != wholeBackup:
		// An object that has taken the place of another fails its checksum only at its end. So the
		// records that were counted may not be those of the segment.
		t.record(segmentProgress{})
	case err == nil && !t.hasFailure:
		t.record(segmentProgress{Done: t.done + int64(t.runs), IsFinished: true})
	}
}

func (t *segmentTally) record(p segmentProgress) {
	t.journal.state.Services = t.services.list()
	t.journal.advance(t.segment, p)
}

// moveTo reports the progress of the restore, now that so many values of the segment are processed.
func (t *segmentTally) moveTo(position int64, batch []*ringdv1.Record) {
	t.read += position - t.position
	t.position = position
	t.Progress(batch, t.read)
}

func (r *restorer) count(record *ringdv1.Record, outcome ringdv1.RestoreResponse_Outcome) {
	switch outcome {
	case ringdv1.RestoreResponse_WRITTEN:
		r.report.Written++
	case ringdv1.RestoreResponse_EQUAL:
		r.report.Equal++
	case ringdv1.RestoreResponse_EXPIRED:
		r.report.Expired++
	case ringdv1.RestoreResponse_DELETED:
		r.report.Deleted++
	case ringdv1.RestoreResponse_DERIVED:
		r.report.Derived++
	case ringdv1.RestoreResponse_KEPT:
		r.report.Kept++
		if r.named < namedMax && !redisrecord.IsRun(record) {
			r.named++
			r.notef("%s keeps its present value", describe(record))
		}
	}
}

// describe names the key of r in a message.
func describe(r *ringdv1.Record) string {
	var redisKeys []string
	if redisrecord.IsPart(r) {
		redisKeys = []string{redisrecord.Name(r)}
	} else if r.Key.GetBucketType() == redisrecord.Type && len(r.Siblings) == 1 {
		redisKeys = redisrecord.Names(r.Siblings[0].GetValue())
	}
	if len(redisKeys) == 1 {
		return fmt.Sprintf("Redis key %s in database %s",
			printing.Short(redisKeys[0]), printing.Short(string(r.Key.Bucket)))
	}
	return fmt.Sprintf("key %s in bucket %s of type %s",
		printing.Short(string(r.Key.GetKey())), printing.Short(string(r.Key.GetBucket())),
		printing.Short(r.Key.GetBucketType()))
}
