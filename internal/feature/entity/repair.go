package entity

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

const (
	// Unless there is a restore, the interval between two repair rounds is repairIntervalFactor
	// times the working time of the last round, clamped to the range from repairEveryMin to
	// repairEveryMax.
	repairIntervalFactor = 100
	repairEveryMin       = 10 * time.Minute
	repairEveryMax       = 24 * time.Hour
	// scanWithin is the timeout for scanning one page of entity records. It is long because a page
	// costs as much as hundreds of ordinary requests.
	scanWithin = 30 * time.Second
	// checkingMax limits how many entities a member checks against the timer index concurrently.
	checkingMax = 16
)

// indexRepairer scans the stored entity records, and adds their missing wake-ups to the timer index. It
// never writes a record.
//
// Each member checks the partitions whose entities it runs, once in each round. A round begins when
// the member starts, after a restore or the promotion of this site from mirror to writable, and
// periodically. A member that takes a partition over checks it within the present round.
type indexRepairer struct {
	t *timerScheduler
	// began is the start time of the current repair round. The field restores is the value of
	// restoreWatch.changes at that time, which is kept to detect a later restore.
	began    time.Time
	restores int
	// worked is the time that the current repair round has spent reading and writing.
	worked time.Duration
	// done is the set of partitions that the current repair round has finished. The map cursors holds
	// the scan position in each unfinished one.
	done     map[ring.PartitionID]bool
	cursors  map[ring.PartitionID]*ringdv1.ScanCursor
	failures failureTracker
}

// step checks the partitions that the current repair round has not checked yet. Partitions that
// fail are left to a later step. It checks nothing during a restore.
func (rp *indexRepairer) step(ctx context.Context) {
	if rp.t.isMirror() {
		rp.done = nil // a mirror's timers are not indexed, so check all partitions after a promotion
		return
	}
	r, restores := rp.t.r, rp.t.restores.changes()
	interval := min(max(repairIntervalFactor*rp.worked, repairEveryMin), repairEveryMax)
	if rp.done == nil || restores != rp.restores || time.Since(rp.began) >= interval {
		*rp = indexRepairer{
			t: rp.t, began: clock.Now(), restores: restores,
			done: make(map[ring.PartitionID]bool), cursors: make(map[ring.PartitionID]*ringdv1.ScanCursor),
		}
	}
	var added atomic.Int64
	var failure error
	for _, p := range r.host.router.PartitionsHere(r.def.Name) {
		for !rp.done[p] && ctx.Err() == nil && !rp.t.isSuspended() {
			if err := rp.checkPage(ctx, p, &added); err != nil {
				failure = err
				break
			}
		}
	}
	rp.failures.record(ctx, r, failure)
	if n := added.Load(); n > 0 {
		event.TimersRepaired.Report(r.host.log, "service", r.def.Name, "entities", n)
	}
}

// checkPage checks the next page of a partition. It then sleeps for as long as that took, to leave capacity for calls.
func (rp *indexRepairer) checkPage(ctx context.Context, p ring.PartitionID, added *atomic.Int64) error {
	r, began := rp.t.r, clock.Now()
	within, cancel := context.WithTimeout(ctx, scanWithin)
	defer cancel()
	page, err := r.host.client.Scan(within, &ringdv1.ScanRequest{
		BucketType: r.def.BucketType,
		Bucket:     []byte(r.def.Name),
		Partition:  uint32(p),
		Cursor:     rp.cursors[p],
	})
	if err != nil {
		return err
	}
	if len(page.Records) > 0 {
		// A restore announces itself (see markOf) before it writes any record. So if this page contains a
		// restored record, the read below detects the restore.
		rp.t.restores.read(ctx)
		if rp.t.restores.isInProgress() {
			return nil
		}
	}
	var checking errgroup.Group
	checking.SetLimit(checkingMax)
	var hasFailed atomic.Bool
	for _, found := range page.Records {
		for _, w := range neededWakes(found.Siblings[0].Value) { // a strict key has exactly one value
			if hasFailed.Load() {
				break
			}
			checking.Go(func() error {
				key := string(found.Key.Key)
				switch isAdded, err := rp.check(ctx, key, w); {
				case errors.Is(err, client.ErrInvalid):
					// The key is too long for the timer index. Report it, and continue with the other entities.
					rp.t.reportFailure(key, err)
				case err != nil:
					hasFailed.Store(true)
					return err
				case isAdded:
					added.Add(1)
				}
				return nil
			})
		}
	}
	if err := checking.Wait(); err != nil {
		return err
	}
	rp.cursors[p] = page.Cursor
	rp.done[p] = page.Cursor == nil
	took := time.Since(began)
	rp.worked += took
	clock.Sleep(ctx, took)
	return nil
}

// check adds the wake-up w for the given key to the timer index, unless it is already there or the
// entity's current record no longer needs it.
func (rp *indexRepairer) check(ctx context.Context, key string, w wakeUpEntry) (isAdded bool, err error) {
	if has, err := rp.t.has(ctx, key, w); has || err != nil {
		return false, err
	}
	found, err := rp.t.r.bucket().Get(ctx, key)
	switch {
	case errors.Is(err, client.ErrNotFound):
		return false, nil
	case err != nil || !slices.Contains(neededWakes(found.Siblings[0].Value), w):
		return false, err
	}
	err = rp.t.add(ctx, key, w, false)
	return err == nil, err
}

// neededWakes returns the entries that the timer index must contain for the encoded entity record in
// value. It returns none if the record can't be decoded.
//
// A restore or an operator may leave a record whose own entries are missing or too late. It then
// needs others, which make the entity correct the record.
func neededWakes(value []byte) (needed []wakeUpEntry) {
	r, err := decodeRecord(value)
	if err != nil {
		return nil
	}
	if r.Outbox.HasWaiting() {
		needed = append(needed, wakeUpEntry{Due: waitingDue, Nonce: r.Waiting.Nonce})
	}
	switch {
	case !r.needsWake():
		return needed
	case r.isArmed():
		return append(needed, r.Wake)
	}
	return append(needed, wakeUpEntry{Due: max(r.firstTime(), 1)})
}
