package restoring

import (
	"context"
	"fmt"
	"iter"
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/bulk/records"
	"github.com/ringd/ringd/internal/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// DefaultBucketType is the bucket type that every cluster has.
const DefaultBucketType = "default"

// DefaultWorkers is the default number of batches in flight. It allows several for each of a
// partition's three owners. A member processes only part of a batch at a time, so it needs several
// batches to make full use of each network frame and fsync.
const DefaultWorkers = 12

// namedMax limits how many failed records are reported individually. The same limit applies to
// records skipped because their key already has a value.
const namedMax = 10

// Config configures a restore.
type Config struct {
	Selection
	Cluster   records.BulkClient
	SkipUsers bool
	// EnforceLimits makes the cluster's size limits apply even to an administrator.
	EnforceLimits bool
	// Losses are those of the chain, if it comes from backupfile.Chain.Salvage.
	Losses []backupfile.Loss
	// SortBytes bounds the temporary space in which plain values are sorted. Zero disables sorting.
	SortBytes int64
	// Journal is the path of the file that records the progress, or empty. If Resume is set, the
	// restore continues from there.
	Journal string
	Resume  bool
	// Note prints a message for the user.
	Note func(string)
	// Progress is called after each batch. Its second argument is the number of values processed so
	// far, including those not selected for the restore.
	Progress func(batch []*ringdv1.Record, read int64)
}

// Report counts the records by their outcome: see ringdv1.RestoreResponse.
type Report struct {
	Written int64 `json:"written"`
	Equal   int64 `json:"equal"`
	Kept    int64 `json:"kept"`
	Expired int64 `json:"expired"`
	Deleted int64 `json:"deleted"`
	Derived int64 `json:"derived"`
	Failed  int64 `json:"failed"`
	// Resumed counts the records that were skipped because an earlier run had processed them.
	Resumed int64 `json:"resumed"`
}

// restorer holds the state of one call to Run. Only Run's goroutine modifies it.
type restorer struct {
	Config
	backup  *backupfile.Backup
	types   map[string]*ringdv1.BucketType // the bucket types to restore, as saved in the backup
	status  *ringdv1.StatusResponse
	journal *journal
	report  Report
	damage  damage
	// placements holds the target cluster's key-to-partition mapping for each bucket type with plain
	// values.
	placements map[string]records.Placement
	// runs counts the records stored so far for a large Redis key that is not complete yet. A resumed
	// restore must send them again, so the journal does not count them yet.
	runs int
	// named counts the "keeps its present value" messages printed so far, up to namedMax.
	named int
	// lowerLimits and higherReserve hold settings from the backup that are stricter than the cluster's.
	// restoreLimits applies them after the last record. Each may be empty.
	lowerLimits   map[string]string
	higherReserve string
}

// Run restores the last backup of a chain. Records that the cluster refuses are counted, but cause no error.
func Run(ctx context.Context, chain backupfile.Chain, config Config) (Report, error) {
	r := &restorer{Config: config, backup: chain.Last(), types: make(map[string]*ringdv1.BucketType)}
	if err := r.prepare(ctx, chain); err != nil {
		return r.report, err
	}
	err := r.restoreRecords(ctx, chain)
	if err == nil && r.report.Failed == 0 {
		err = r.Cluster.Retry(ctx, r.restoreLimits)
	}
	if err == nil {
		// Restore users last, because replacing a role may revoke permissions from the user running the
		// restore.
		err = r.Cluster.Retry(ctx, r.restoreAccounts)
	}
	if err == nil && r.report.Written+r.report.Deleted+r.report.Resumed+r.report.Failed == 0 && len(r.Losses) == 0 {
		r.notef(`no record was restored: backup %d has none that the cluster lacks. For data that was deleted before it, choose an earlier backup with --before or --number ("ringctl backup list" shows them)`, r.backup.Number)
	}
	r.journal.end(err == nil && r.report.Failed == 0)
	return r.report, err
}

// prepare validates the selection, opens the journal, and restores the settings and bucket types.
func (r *restorer) prepare(ctx context.Context, chain backupfile.Chain) (err error) {
	var names []string
	for _, t := range r.backup.BucketTypes {
		names = append(names, t.Name)
		if r.isWhole() || t.Name == r.BucketType {
			r.types[t.Name] = t
		}
	}
	if len(r.types) == 0 {
		return fmt.Errorf("bucket type %q is %w, which has %q", r.BucketType, ErrNotInBackup, names)
	}
	r.findDamage(chain)
	if err := r.checkBuckets(chain); err != nil {
		return err
	}
	if err := r.checkSpaceForMarks(chain); err != nil {
		return err
	}
	if r.isWhole() && len(r.backup.Skipped) > 0 {
		r.notef("this backup was made without the bucket types %q: restore them from another one, with --number and --bucket-type", r.backup.Skipped)
	}
	r.status, err = r.Cluster.Client.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return err
	}
	if err := r.checkCanNarrow(); err != nil {
		return err
	}
	r.journal = openJournal(r.Config, r.backup.ID, r.status.ClusterId)
	r.warnIfOpen(ctx)
	if err := r.Cluster.Retry(ctx, r.configure); err != nil {
		return err
	}
	return r.Cluster.Retry(ctx, r.chooseOrder)
}

// checkBuckets returns an error if a chosen bucket has no value in the backup. With Overwrite,
// restoring such a bucket would only delete keys. A streamed backup can't be checked in advance.
func (r *restorer) checkBuckets(chain backupfile.Chain) error {
	if len(r.Buckets) == 0 || chain.IsStreamed() {
		return nil
	}
	return r.newPipeline(chain).findBuckets()
}

func (r *restorer) isOtherCluster() bool { return r.status.ClusterId != r.backup.Cluster }

func (r *restorer) notef(format string, args ...any) { r.Note(fmt.Sprintf(format, args...)) }

// inFlightBatch is a batch that is being stored. Its result fields are valid once the done channel
// is closed.
type inFlightBatch struct {
	batch
	done   chan struct{}
	stored records.StoreResult
	err    error
}

// restoreRecords stores batches concurrently. It collects their results in order, so that a single
// count describes the progress.
func (r *restorer) restoreRecords(ctx context.Context, chain backupfile.Chain) error {
	var senders sync.WaitGroup
	defer senders.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	from := r.newPipeline(chain)
	from.window = sortWindow{sendOrder: r.journal.state.Order, placements: r.placements}
	pull, stop := iter.Pull2(from.all)
	defer stop()
	batches := &batcher{pipeline: from, pull: pull}
	err := batches.advance()
	if err != nil {
		return err
	}
	senders.Go(func() { batches.services.hold(ctx, r.Cluster.Client) })
	r.report.Resumed, err = batches.skip(r.journal.state.Done)
	if err != nil {
		return err
	}
	var sent []*inFlightBatch
	var unfinished chan struct{} // the last batch's done channel, if its Redis key continues in the next batch
	calls := make(chan struct{}, r.Cluster.Workers)
	for ; batches.more() || len(sent) > 0; sent = sent[1:] {
		for batches.more() && r.canStartRound(sent) {
			s := &inFlightBatch{done: make(chan struct{})}
			s.batch, err = batches.takeRound()
			if err != nil {
				return err
			}
			if err := r.checkMembers(s.Records); err != nil {
				return err
			}
			before := unfinished
			sent = append(sent, s)
			unfinished = nil
			if redisrecord.IsRun(s.Records[len(s.Records)-1]) {
				unfinished = s.done
			}
			senders.Go(func() {
				defer close(s.done)
				if before != nil {
					<-before
				}
				s.stored, s.err = r.store(ctx, s.Batch, calls)
			})
		}
		if err := r.await(sent[0]); err != nil {
			return err
		}
	}
	if batches.deletions > 0 {
		r.notef("%d records were deleted before this backup, and are not restored: --before or --number chooses an earlier backup", batches.deletions)
	}
	return batches.checkFound()
}

// await waits for the outcome of a batch, and records it.
func (r *restorer) await(s *inFlightBatch) error {
	<-s.done
	if s.err != nil {
		return s.err
	}
	r.report.Deleted += int64(s.stored.Pruned)
	done := r.runs + len(s.Records)
	for i, result := range s.stored.Results {
		r.runs++
		if !redisrecord.IsRun(s.Records[i]) {
			r.runs = 0
		}
		if result.Err == nil {
			r.count(s.Records[i], result.Outcome)
		} else {
			r.report.Failed++
			if r.report.Failed <= namedMax {
				r.notef("%s failed: %s", describe(s.Records[i]), retry.Reason(result.Err))
			}
		}
	}
	if r.report.Failed == 0 { // stop saving progress after a failure, so that a resumed restore retries the record
		r.journal.advance(done - r.runs)
	}
	r.Progress(s.Records, s.read)
	return nil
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
