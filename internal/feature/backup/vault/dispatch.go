package vault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// attemptsMax is how many times one owner is asked to back up a partition before the next owner is
	// tried. Switching is costly, because the next owner must read the whole partition rather than its
	// changes.
	attemptsMax = 2
	// noOwner is the assignee of a partition whose owners have all failed. The process that runs the
	// backup then reads the partition itself, as a client.
	noOwner = ""
	// clientReadsFor is how long a backup falls back on client reads before it retries the owners that
	// have failed.
	clientReadsFor = 5 * time.Minute
	// checkpointShare limits how often checkpoints are written: the number of data objects must have
	// grown by 1/checkpointShare since the last one. Every checkpoint lists all data objects, so this
	// keeps the total size of the checkpoints proportional to the size of the backup.
	checkpointShare = 32
)

// pieceDispatcher assigns each partition's share of a backup (its piece) to a member. It works in
// passes, each of which assigns all pieces that are still missing.
type pieceDispatcher struct {
	*PiecesBackup
	before, pieces  piecesByPartition
	types, newTypes []string
	failures        map[assignment]int
	// isSecondRound is true if the pieces in d.before belong to the running backup.
	isSecondRound bool
	// hasUnsaved is true if any partition was backed up since the last checkpoint.
	hasUnsaved bool
	// savedParts is the number of parts (data objects) listed in the last checkpoint.
	savedParts int
	// clientTime is the time spent in readAsClient since the owners were last tried.
	clientTime time.Duration
}

type assignment struct {
	member    string
	partition uint32
}

// taskOutcome is the result or error of a member's task.
type taskOutcome struct {
	member string
	task   *Task
	result TaskResult
	err    error
}

// newDispatcher returns a dispatcher that backs up the partitions missing from pieces. It writes
// the changes since base.lastRound(), or everything if base is nil.
func (p *PiecesBackup) newDispatcher(base *backupIndex, pieces piecesByPartition) *pieceDispatcher {
	d := &pieceDispatcher{
		PiecesBackup: p,
		pieces:       pieces,
		types:        p.index.Header.BucketTypes.Names(),
		failures:     make(map[assignment]int),
	}
	if base != nil {
		d.before = base.lastRound()
		known := base.Header.BucketTypes.Names()
		d.newTypes = slices.DeleteFunc(slices.Clone(d.types), func(name string) bool {
			return slices.Contains(known, name)
		})
	}
	return d
}

func (d *pieceDispatcher) complete(ctx context.Context) error {
	for {
		if err := d.pass(ctx); err != nil {
			if d.hasUnsaved {
				_ = d.checkpoint(ctx) // best effort: a checkpoint only saves the next attempt some work
			}
			return err
		}
		if len(d.pieces) == int(d.index.Header.Partitions) {
			return nil
		}
		if !clock.Sleep(ctx, d.run.vault.passPause) {
			return ctx.Err()
		}
		if err := d.skipDeletedTypes(ctx); err != nil {
			return err
		}
	}
}

// assign plans which member backs up each remaining partition. It prefers the owner that backed up
// the partition last time, and otherwise picks the least loaded owner.
func (d *pieceDispatcher) assign() map[string][]PieceRequest {
	plan := make(map[string][]PieceRequest)
	for partition := range d.index.Header.Partitions {
		if _, isDone := d.pieces[partition]; isDone {
			continue
		}
		owners := slices.DeleteFunc(d.members.Owners(partition), func(m string) bool {
			return d.failures[assignment{m, partition}] >= attemptsMax
		})
		member := noOwner
		request := PieceRequest{Partition: partition}
		before := d.before[partition]
		if d.isSecondRound {
			request.FirstRound = &partitionPiece{PieceInfo: PieceInfo{IsFull: before.IsFull}, Sections: before.Sections}
		}
		if slices.Contains(owners, before.Owner) {
			member = before.Owner
			request.Since = before.Position
		} else if len(owners) > 0 {
			member = slices.MinFunc(owners, func(a, b string) int { return len(plan[a]) - len(plan[b]) })
		}
		plan[member] = append(plan[member], request)
	}
	return plan
}

func (d *pieceDispatcher) taskFor(requests []PieceRequest) *Task {
	t := d.newTask()
	t.Base = d.run.draft.Base
	t.Pieces = requests
	t.BucketTypes = d.types
	t.NewTypes = d.newTypes
	return t
}

// pass sends backup tasks to the members, one at a time per member. It is done with a member once
// all its partitions were tried, or one of its tasks has failed entirely.
func (d *pieceDispatcher) pass(ctx context.Context) error {
	plan := d.assign()
	if len(plan) == 1 && plan[noOwner] != nil {
		return d.readAsClient(ctx, plan[noOwner])
	}
	delete(plan, noOwner)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan taskOutcome, len(plan))
	running := 0
	start := func(member string, requests []PieceRequest) {
		o := taskOutcome{member: member, task: d.taskFor(requests)}
		running++
		tasks.Go(func() {
			o.result, o.err = d.members.Do(ctx, member, o.task)
			outcomes <- o
		})
	}
	for member, requests := range plan {
		start(member, requests)
	}
	for ; running > 0; running-- {
		o := <-outcomes
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if o.err != nil {
			// If the object store is down, stop here. Switching to other owners would not help, and
			// they would have to read whole partitions rather than changes.
			if err := d.run.vault.CheckMark(ctx); err != nil {
				return err
			}
		}
		if err := d.verifyUnread(ctx, o.task, o.result); err != nil {
			return err
		}
		if untried := d.take(o); len(untried) > 0 {
			start(o.member, untried)
		}
		if err := d.saveIfLarge(ctx, o.result); err != nil {
			return err
		}
	}
	return nil
}

// take records the outcome of a task, and returns the requests for the member's next one.
func (d *pieceDispatcher) take(o taskOutcome) (untried []PieceRequest) {
	if o.err == nil && len(o.result.Pieces)+len(o.result.Failed) == 0 {
		o.err = errors.New("the backup task returned no result for any partition")
	}
	if o.err != nil {
		d.run.Note(fmt.Sprintf("the pieces of member %s have to be repeated: %v", o.member, o.err))
		for _, request := range o.task.Pieces {
			d.failures[assignment{o.member, request.Partition}]++
		}
		return nil
	}
	if failed := slices.Sorted(maps.Keys(o.result.Failed)); len(failed) > 0 && o.member != noOwner {
		d.run.Note(fmt.Sprintf("%d pieces of member %s have to be repeated: partition %d: %s",
			len(failed), o.member, failed[0], o.result.Failed[failed[0]]))
	}
	d.run.draft.Parts = append(d.run.draft.Parts, o.result.Parts...)
	for _, request := range o.task.Pieces {
		if p, isWritten := o.result.Pieces[request.Partition]; isWritten {
			p.Owner = o.member
			p.Records = p.estimateRecords(d.before[request.Partition])
			d.pieces[request.Partition] = p
			d.hasUnsaved = true
		} else if _, hasFailed := o.result.Failed[request.Partition]; hasFailed {
			d.failures[assignment{o.member, request.Partition}]++
		} else {
			untried = append(untried, request)
		}
	}
	d.noteCostlyPieces(o)
	return untried
}

func (d *pieceDispatcher) saveIfLarge(ctx context.Context, r TaskResult) error {
	parts := len(d.run.draft.Parts)
	if len(r.Parts) < taskParts || parts-d.savedParts < d.savedParts/checkpointShare {
		return nil
	}
	d.savedParts = parts
	d.hasUnsaved = false
	return d.checkpoint(ctx)
}

// readAsClient reads the requested partitions whole, using quorum reads. That is slow, so it
// lets the failed owners be retried after clientReadsFor.
func (d *pieceDispatcher) readAsClient(ctx context.Context, requests []PieceRequest) error {
	d.run.Note(fmt.Sprintf("no owner can write the pieces of %d partitions: reading them as a client", len(requests)))
	var readErr error
	source := func(ctx context.Context, _ *Task, r PieceRequest, add func(*ringdv1.Record) error) (PieceInfo, error) {
		if readErr != nil {
			return PieceInfo{}, readErr
		}
		err := d.scan(ctx, r.Partition, add)
		if !isBaseError(err) {
			readErr = err
		}
		return PieceInfo{IsFull: true}, err
	}
	task := d.taskFor(requests)
	began := clock.Now()
	result, err := d.run.vault.Do(ctx, task, source, d.run.Pace)
	if err != nil {
		return err
	}
	if result.IsElsewhere {
		return fmt.Errorf("%s no longer has the draft manifest of the running backup", d.run.vault)
	}
	if err := d.verifyUnread(ctx, task, result); err != nil {
		return err
	}
	d.take(taskOutcome{member: noOwner, task: task, result: result})
	d.clientTime += time.Since(began)
	if d.clientTime >= clientReadsFor {
		d.clientTime = 0
		clear(d.failures)
	}
	if readErr != nil {
		return readErr
	}
	for partition, cause := range result.Failed {
		return fmt.Errorf("backing up partition %d: %s", partition, cause)
	}
	return d.saveIfLarge(ctx, result)
}

func (d *pieceDispatcher) scan(ctx context.Context, partition uint32, add func(*ringdv1.Record) error) error {
	var sections []records.Section
	for _, name := range d.types {
		sections = append(sections, records.Section{BucketType: name, Partition: partition})
	}
	for page, err := range backingup.Scan(ctx, d.run.Cluster, d.index.Header.BucketTypes, sections) {
		if err != nil {
			return err
		}
		for _, r := range page.Records {
			if err := add(r); err != nil {
				return err
			}
		}
		if err := d.run.afterPage(ctx, page, len(d.pieces)*len(d.types)); err != nil {
			return err
		}
	}
	return nil
}
