package feed

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/ring"
)

const (
	// checkEvery is how often an idle reader wakes up to recheck its permissions.
	checkEvery = time.Second
	// renewEvery is how often a reader reads all its partitions even without a change notification, and
	// sends the new positions to the client. That keeps the positions from expiring, and bounds the
	// delay if a notification is ever lost.
	renewEvery = time.Minute
	// renewAllEvery replaces renewEvery for a reader that follows all partitions outside a consumer
	// group. The interval can be longer, because nobody monitors such a reader's lag. With 256
	// partitions, the periodic reads cost two messages a second.
	renewAllEvery = 4 * time.Minute
)

func (r *reader) renewAfter() time.Duration { return min(r.renewEvery, r.source.Feed.Retention/16) }

// wakeSignal is a channel with capacity 1 that wakes a reader.
type wakeSignal chan struct{}

// notify wakes the reader if it is waiting, and otherwise cuts its next wait short. Any goroutine may
// call it.
func (b wakeSignal) notify() {
	select {
	case b <- struct{}{}:
	default:
	}
}

// awaitDue waits until the reader is woken, or for about r.checkEvery. It returns the partitions to
// read, which may be none.
func (r *reader) awaitDue(ctx context.Context) (due []ring.PartitionID) {
	pause := clock.UntilTick(r.checkEvery)
	if len(r.retries) > 0 {
		pause = min(pause, r.retryAt.Sub(clock.Now()))
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-r.woken:
	case <-timer.C:
	case <-ctx.Done():
	}
	now := clock.Now()
	if len(r.retries) > 0 && !now.Before(r.retryAt) {
		r.makeDue(r.retries)
		r.retries = nil
	}
	if now.Sub(r.renewedAt) >= r.renewAfter() {
		r.renewedAt = now
		for _, c := range r.cursors {
			c.sentAt = 0
		}
		r.makeDue(slices.Collect(maps.Keys(r.cursors)))
	}
	r.waits.atHub(func() { due = r.follower.Take() })
	// Skip the partitions that are backing off after a failed read, even if they were reported as
	// changed. The failure itself can cause that report, when an owner refuses a read repair. The
	// reader would then retry without a pause.
	return slices.DeleteFunc(due, func(p ring.PartitionID) bool { return slices.Contains(r.retries, p) })
}

// inOrder returns the partitions to read in this round: first those that the previous round
// deferred, then the given ones.
func (r *reader) inOrder(due []ring.PartitionID) []ring.PartitionID {
	if r.shuffles {
		rand.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
	}
	first := r.deferred
	due = slices.DeleteFunc(due, func(p ring.PartitionID) bool { return r.cursors[p].isDeferred })
	r.deferred = nil
	for _, p := range first {
		r.cursors[p].isDeferred = false
	}
	return append(first, due...)
}

// defers postpones reading p to the next round if Source.PassesMax other partitions are in the
// middle of a multi-page read. It reports whether it did.
func (r *reader) defers(p ring.PartitionID) bool {
	if r.source.PassesMax == 0 || len(r.inPass) < r.source.PassesMax || r.inPass[p] {
		return false
	}
	r.deferred = append(r.deferred, p)
	r.cursors[p].isDeferred = true
	r.woken.notify()
	return true
}

func (r *reader) makeDue(partitions []ring.PartitionID) {
	r.waits.atHub(func() {
		for _, p := range partitions {
			r.follower.MakeDue(p)
		}
	})
}

// retryLater schedules another read of partition p after a short delay.
func (r *reader) retryLater(now time.Time, p ring.PartitionID) {
	if len(r.retries) == 0 {
		r.retryAt = now.Add(wake.PollEvery)
	}
	r.retries = append(r.retries, p)
}
