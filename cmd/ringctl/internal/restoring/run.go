package restoring

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// DefaultBucketType is the bucket type that every cluster has.
const DefaultBucketType = "default"

// DefaultWorkers is the default number of batches in flight. It allows several for each of a
// partition's three owners. A member processes only part of a batch at a time, so it needs several
// batches to make full use of each network frame and fsync.
const DefaultWorkers = 12

// Config configures a restore.
type Config struct {
	Selection
	Cluster records.BulkClient
	// AllUsers restores users and roles even if that gives back access that was taken away. SkipUsers
	// restores none. Without both, only another cluster gets those that it lacks.
	AllUsers, SkipUsers bool
	// EnforceLimits makes the cluster's size limits apply even to an administrator.
	EnforceLimits bool
	// Losses are those of the chain, if it comes from backupfile.Chain.Salvage.
	Losses []backupfile.Loss
	// SortBytes bounds the temporary space in which plain values are sorted. Zero disables sorting.
	SortBytes int64
	// ReadsOnce is true if the backup should be read only once, even if that means writing before a
	// chosen bucket is known to exist.
	ReadsOnce bool
	// Journal is the path of the file that records the progress, or empty. If Resume is set, the
	// restore continues from there.
	Journal string
	Resume  bool
	// Note prints a message for the user.
	Note func(string)
	// Progress is called after each batch. Its second argument is the number of values processed so
	// far, including those not selected for the restore.
	Progress func(batch []*ringdv1.Record, read int64)

	// repairNoteAfter, if not zero, replaces the constant of that name in tests.
	repairNoteAfter time.Duration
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
	done    doneSteps
	// unfinished is the set of bucket types that are known to lack records. It stays empty while a restore
	// that is not divided sends its records.
	unfinished map[string]bool
	// lastTypeDeletion is that of the cluster before the first record.
	lastTypeDeletion uint64
	// order is the sendOrder in the journal.
	order sendOrder
	// targets holds the target cluster's key-to-partition mapping for each bucket type. placements holds
	// it only for the types whose plain values have to be sorted.
	targets, placements map[string]records.Placement
	// takesTables is the set of bucket types whose records are sent in tables.
	takesTables map[string]bool
	// services tracks the services whose timers must stay paused during the restore.
	services timerPauser
	// touched is the set of the cluster's partitions that have got records. See restorer.touch.
	touched map[uint32]bool
	// read and deletions are the sums of pipeline.position and pipeline.deletions over all segments.
	read, deletions int64
	// named counts the "keeps its present value" messages printed so far, up to namedMax.
	named int
	// lowerLimits and higherReserve hold settings from the backup that are stricter than the cluster's.
	// restoreLimits applies them after the last record. Each may be empty.
	lowerLimits   map[string]string
	higherReserve string
}

// Run restores the last backup of a chain. Records that the cluster refuses are counted, but cause no error.
//
// It divides the backup into segments, and restores several at a time. For each, a pipeline reads and
// selects the records, a batcher cuts them into requests, the sender stores these, and a tally records
// the outcomes. At the end, it checks that the cluster still has the records, and anti-entropy brings them
// to the owners that have missed them.
func Run(ctx context.Context, chain backupfile.Chain, config Config) (Report, error) {
	r := &restorer{
		Config:     config,
		backup:     chain.Last(),
		types:      make(map[string]*ringdv1.BucketType),
		unfinished: make(map[string]bool),
	}
	if err := r.prepare(ctx, chain); err != nil {
		return r.report, err
	}
	err := r.restoreWatched(ctx, chain)
	if err == nil && r.report.Written+r.report.Deleted+r.report.Resumed+r.report.Failed == 0 && len(r.Losses) == 0 {
		r.notef(`no record was restored: backup %d has none that the cluster lacks. For data that was deleted before it, choose an earlier backup with --before or --number ("ringctl backup list" shows them)`, r.backup.Number)
	}
	r.noteMissing(err)
	r.journal.end(err == nil && r.report.Failed == 0)
	return r.report, err
}

// restoreWatched restores the records and all that follows them. It stops if the cluster is rolled back.
func (r *restorer) restoreWatched(ctx context.Context, chain backupfile.Chain) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watched := make(chan error, 1)
	go func() {
		watched <- r.watchCluster(ctx)
		stop()
	}()
	err := r.restoreRecords(ctx, chain)
	if err == nil {
		err = r.finish(ctx)
	}
	stop()
	return cmp.Or(<-watched, err)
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
	r.journal = openJournal(r.Config, r.backup.ID, r.status.ClusterId)
	if err := r.checkBuckets(chain); err != nil {
		return err
	}
	if err := r.checkProgress(ctx); err != nil {
		return err
	}
	r.warnIfOpen(ctx)
	if err := r.Cluster.Retry(ctx, r.configure); err != nil {
		return err
	}
	if err := r.Cluster.Retry(ctx, r.chooseOrder); err != nil {
		return err
	}
	return r.Cluster.Retry(ctx, r.chooseTables)
}

// checkBuckets returns an error if a chosen bucket has no value in the backup. With Overwrite,
// restoring such a bucket would only delete keys. A streamed backup can't be checked in advance, and
// a resumed restore has been checked before.
func (r *restorer) checkBuckets(chain backupfile.Chain) error {
	if len(r.Buckets) == 0 || chain.IsStreamed() || r.journal.hasProgress() || (r.ReadsOnce && !r.Overwrite) {
		return nil
	}
	return r.newPipeline(chain).findBuckets()
}

func (r *restorer) isOtherCluster() bool { return r.status.ClusterId != r.backup.Cluster }

func (r *restorer) notef(format string, args ...any) { r.Note(fmt.Sprintf(format, args...)) }

// restoreRecords restores the segments of the chain, and records their outcomes.
func (r *restorer) restoreRecords(ctx context.Context, chain backupfile.Chain) (err error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.services.add(r.journal.state.Services)
	running.Go(func() { r.services.hold(ctx, r.Cluster.Client) })

	events := make(chan func())
	s := &segmentSender{restorer: r, events: events, workers: newWorkerLimit(r.Cluster.Workers)}
	stages, earlier := r.stages(chain), r.journal.progress()
	running.Go(func() {
		defer close(events)
		err = s.sendAll(ctx, stages, earlier)
	})
	for event := range events {
		event()
	}
	r.findUnfinished(stages)
	if err != nil {
		return err
	}
	if r.deletions > 0 {
		r.notef("%d records were deleted before this backup, and are not restored: --before or --number chooses an earlier backup", r.deletions)
	}
	for i, bucket := range r.Buckets {
		if !slices.Contains(r.journal.state.Found, i) {
			return r.errMissing(bucket)
		}
	}
	return nil
}
