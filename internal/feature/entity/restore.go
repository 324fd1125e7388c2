package entity

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

const (
	// markEvery is how often a backup restore renews the marker that announces it to a service, and how
	// often the service's members read that marker.
	markEvery = time.Second
	// restoreQuiet is how long a restore's marker must go without renewal before the restore is
	// considered finished.
	restoreQuiet = 5 * time.Second
	// restoreGapMax is the longest time between two requests that count as one restore. It is as
	// long as ringctl waits for members that are down.
	restoreGapMax = time.Minute
	// markedMax limits, for each user, how many services a member notifies at a time that their
	// timers are being restored. Other services find their restored timers at the next periodic
	// repair of the timer index.
	markedMax = 256
)

// serviceBucket identifies the bucket that stores a service's states. The type is part of it,
// because a bucket of the same name in another type is unrelated to the service and may have other
// grants.
type serviceBucket struct{ bucketType, service string }

// markOf returns the set in which a running restore announces itself to the service b, by adding a
// marker: the current time in Unix milliseconds. The set holds several markers only after
// concurrent writes.
func markOf(c *client.Client, b serviceBucket) *client.Set {
	return c.BucketType(timersType).Bucket(b.service).Set("restored/" + b.bucketType)
}

// Restores applies the special rules for restoring entities from a backup. It implements
// records.RestoreRules. Every member has one, because a restore may go through a member that runs
// no service. The zero value is ready, and is safe for concurrent use.
type Restores struct {
	client atomic.Pointer[client.Client]

	mu struct {
		sync.Mutex
		// marked records when each restore marker (see markOf) was last written, by restoring user and
		// service. To make a marker due at once, dueForMark backdates its entry to markEvery ago.
		marked map[string]map[serviceBucket]time.Time
	}
}

// Connect sets the client that r writes with. Until it is called, restoring entities with timers
// fails with a retryable error.
func (r *Restores) Connect(c *client.Client) { r.client.Store(c) }

// IsDerived reports whether t is the bucket type of the timer index, which is rebuilt instead of
// restored. A backup reads the index and the entities at different times, so they may be
// inconsistent.
func (*Restores) IsDerived(t replica.BucketType) bool {
	return t.Name == timersType && t.Data.Kind == crdt.Set
}

// Revived returns the record to store when a restore brings back a deleted entity: the backup's
// record (saved), plus the exactly-once calls and messages of the current record (present). It reports
// false if the current record still has a state or timers, or if the backup's is empty.
func (*Restores) Revived(present, saved []byte) (value []byte, ok bool) {
	vacant, err := decodeRecord(present)
	if err != nil || vacant.State != nil || len(vacant.Timers) > 0 {
		return nil, false
	}
	next, err := decodeRecord(saved)
	switch {
	case err != nil || next.isEmpty():
		return nil, false
	case len(vacant.Calls)+len(vacant.Resent) == 0 && vacant.Forgotten == 0 && !vacant.HasMessages() && vacant.Restores == 0:
		return saved, true
	}
	next.dedupLog = next.joined(vacant.dedupLog)
	next.Restores = max(next.Restores, vacant.Restores)
	next.Mailbox = next.MergedWith(vacant.Mailbox)
	value, err = next.encode()
	return value, err == nil
}

// Stamped implements records.MessageRules.
func (*Restores) Stamped(saved []byte) (value []byte, ok bool) {
	r, err := decodeRecord(saved)
	if err != nil || !r.maySend() {
		return nil, false
	}
	r.Restores++
	value, err = r.encode()
	return value, err == nil
}

// IsRepeated implements records.MessageRules.
func (*Restores) IsRepeated(present, stamped []byte) bool {
	current, err := decodeRecord(present)
	if err != nil || current.Restores == 0 {
		return false
	}
	r, err := decodeRecord(stamped)
	return err == nil && r.maySend() && r.Restores <= current.Restores
}

// HasTimers reports whether a value is the record of an entity with timers or messages.
func (*Restores) HasTimers(value []byte) bool { return len(neededWakes(value)) > 0 }

// Hold tells the services with the given buckets that a user is restoring their timers. It also
// renews the restore markers that this member wrote for the user's earlier requests, because a
// client need not name those buckets again.
func (r *Restores) Hold(ctx context.Context, user, bucketType string, buckets []string) error {
	for _, b := range r.dueForMark(user, bucketType, buckets) {
		began := clock.Now()
		if err := r.mark(ctx, b); err != nil {
			return replica.Errorf(replica.KindUnavailable,
				"service %q can't be told that its timers are being restored: %v", b.service, err)
		}
		r.mu.Lock()
		r.markedByLocked(user)[b] = began
		r.mu.Unlock()
	}
	return nil
}

// dueForMark records that a user is restoring the given buckets. It returns all of that user's
// buckets whose restore markers have to be renewed.
func (r *Restores) dueForMark(user, bucketType string, buckets []string) (due []serviceBucket) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetEndedLocked()
	marked := r.markedByLocked(user)
	for _, name := range buckets {
		b := serviceBucket{bucketType, name}
		at, isKnown := marked[b]
		isStale := isKnown && time.Since(at) > markEvery
		mayAdd := !isKnown && len(marked) < markedMax
		if isStale || mayAdd {
			marked[b] = clock.Now().Add(-markEvery)
		}
	}
	for b, at := range marked {
		if time.Since(at) >= markEvery {
			due = append(due, b)
		}
	}
	return due
}

func (r *Restores) markedByLocked(user string) map[serviceBucket]time.Time {
	if r.mu.marked == nil {
		r.mu.marked = make(map[string]map[serviceBucket]time.Time)
	}
	if r.mu.marked[user] == nil {
		r.mu.marked[user] = make(map[serviceBucket]time.Time)
	}
	return r.mu.marked[user]
}

// forgetEndedLocked forgets the services whose restore has ended.
func (r *Restores) forgetEndedLocked() {
	for user, marked := range r.mu.marked {
		maps.DeleteFunc(marked, func(_ serviceBucket, at time.Time) bool {
			return time.Since(at) > markEvery+restoreGapMax
		})
		if len(marked) == 0 {
			delete(r.mu.marked, user)
		}
	}
}

// mark renews the marker that tells the service b that a restore is in progress.
func (r *Restores) mark(ctx context.Context, b serviceBucket) error {
	c := r.client.Load()
	if c == nil {
		return errors.New("the member is starting")
	}
	set, mark := markOf(c, b), strconv.FormatInt(clock.Wall().UnixMilli(), 10)
	old, _, err := set.Page(ctx, nil, 0)
	if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrInvalid) {
		// The timer index's bucket type does not exist, so no service with timers runs yet. No marker is
		// needed, because a service repairs its index when it starts.
		return nil
	}
	if err == nil {
		err = set.Add(ctx, []string{mark})
	}
	old = slices.DeleteFunc(old, func(other string) bool { return other == mark })
	if err == nil && len(old) > 0 {
		err = set.Remove(ctx, old)
	}
	return err
}

// restoreWatch detects when a service's entities are being restored from a backup, by polling the
// service's restore markers (see markOf).
type restoreWatch struct {
	set *client.Set

	mu struct {
		sync.Mutex
		// marks holds the restore markers from the last read. The field changes counts the reads whose
		// result differed from the previous one, including the first read.
		marks   []string
		changes int
		// quietAt is when the restore counts as ended, unless its markers change again.
		quietAt time.Time
	}
}

// read fetches the restore markers. Errors are ignored, because a later read will see the same
// changes.
func (w *restoreWatch) read(ctx context.Context) {
	marks, _, err := w.set.Page(ctx, nil, 0)
	w.mu.Lock()
	defer w.mu.Unlock()
	isUnchanged := w.mu.changes > 0 && slices.Equal(marks, w.mu.marks)
	if err != nil || isUnchanged {
		return
	}
	wait := restoreQuiet
	if w.mu.changes == 0 { // first read: judge the markers' age by their timestamps
		wait = 0
		for _, mark := range marks {
			at, _ := strconv.ParseInt(mark, 10, 64)
			wait = max(wait, min(restoreQuiet, time.UnixMilli(at).Add(restoreQuiet).Sub(clock.Wall())))
		}
	}
	w.mu.marks = marks
	w.mu.quietAt = clock.Now().Add(wait)
	w.mu.changes++
}

// isInProgress reports whether entities of the service are being restored.
func (w *restoreWatch) isInProgress() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return clock.Now().Before(w.mu.quietAt)
}

// changes returns a number that grows whenever a restore renews its marker.
func (w *restoreWatch) changes() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.changes
}
