package entity

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	// timerShards is the number of shards of a service's timer index. It is part of the storage format,
	// and must not change.
	timerShards = 32
	// pollEvery is how often each shard of the timer index is read. A timer may fire this much later if
	// the member that scheduled it has died.
	pollEvery = 3 * time.Second
	// horizon is how long before its due time an entry of the timer index gets an in-memory timer.
	horizon = 2 * pollEvery
	// overdueAfter is how long a due wake-up is left to the member that scheduled it, before the member
	// that polls the timer index fires it.
	overdueAfter = time.Second
	// scheduledMax limits the wake-ups that have an in-memory timer, and firingMax limits those that
	// the scheduler waits for. Further wake-ups wait in the timer index.
	scheduledMax = 8192
	firingMax    = 256
	// refusedPause is how long a wake-up still counts against firingMax after an overload or a permanent
	// error. Without it, the polls would go through a backlog as fast as it can be refused.
	refusedPause = 100 * time.Millisecond
	// reportAfter is how long timers may fail for a transient reason, such as a member that has
	// died, before that is reported.
	reportAfter = 10 * time.Second
)

// timerScheduler wakes up the entities of one service.
//
// The timers themselves are stored in each entity's record. The timer index lists when each entity
// has to be woken. It consists of timerShards sets, whose elements are wake-ups. Each set is polled
// by the member that would run an entity with the set's key. A wake-up that is due soon is also
// scheduled by the member that adds it, so that the wake-up need not wait for a poll.
//
// The timer index is derived from the entity records. Restores leave it out (restore.go), and it is
// repaired from the records (repair.go).
type timerScheduler struct {
	r        *serviceRunner
	restores restoreWatch
	retries  retrySchedule
	// These channels queue the entries of the timer index that are ready to fire, and those that are to
	// be removed.
	due     chan dueWakeUp
	retired chan string

	mu struct {
		sync.Mutex
		// scheduled holds an in-memory timer for each index entry that is waiting for its due time, queued
		// in t.due, or firing.
		scheduled map[string]*time.Timer
	}
}

// dueWakeUp is an entry of the timer index that is ready to fire.
type dueWakeUp struct {
	element string
	// isNew is true if an entity at this member has just created the wake-up. Other wake-ups may belong
	// to restored records.
	isNew bool
}

func newTimerScheduler(r *serviceRunner) *timerScheduler {
	t := &timerScheduler{r: r, due: make(chan dueWakeUp, scheduledMax), retired: make(chan string, scheduledMax)}
	t.restores.set = markOf(r.host.client, serviceBucket{r.def.BucketType, r.def.Name})
	t.mu.scheduled = make(map[string]*time.Timer)
	return t
}

func (t *timerScheduler) set(key string) *client.Set {
	return t.r.host.client.BucketType(timersType).Bucket(t.r.def.Name).Set(key)
}

func (t *timerScheduler) shard(n uint64) *client.Set { return t.set(strconv.FormatUint(n, 10)) }

// setOf returns the set for the wake-up w of the entity with the given key.
func (t *timerScheduler) setOf(key string, w wakeUpEntry) *client.Set {
	if w.Due == waitingDue {
		return t.set(waitingKey)
	}
	return t.shard(xxhash.Sum64String(key) % timerShards)
}

// isNear reports whether w is due soon enough to be scheduled in memory.
func (t *timerScheduler) isNear(w wakeUpEntry) bool {
	return w.Due <= t.r.host.earliest()+horizon.Milliseconds()
}

// isMirror reports whether this cluster holds only read-only copies of the entities, replicated
// from another site. Their timers then fire only at that other site.
func (t *timerScheduler) isMirror() bool { return t.r.host.router.IsMirror(t.r.def.BucketType) }

// isSuspended reports whether stored timers and messages have to wait.
func (t *timerScheduler) isSuspended() bool { return t.restores.isInProgress() || t.isMirror() }

// has reports whether the timer index contains the wake-up w for the given key.
func (t *timerScheduler) has(ctx context.Context, key string, w wakeUpEntry) (bool, error) {
	return t.setOf(key, w).Contains(ctx, w.element(key))
}

// add adds the wake-up w for the given key to the timer index. isNew is true if the caller just
// created w, as opposed to finding it in a stored record.
func (t *timerScheduler) add(ctx context.Context, key string, w wakeUpEntry, isNew bool) error {
	if err := t.setOf(key, w).Add(ctx, []string{w.element(key)}); err != nil {
		return err
	}
	if w.isScheduled() && t.isNear(w) {
		t.schedule(w.element(key), w, isNew)
	}
	return nil
}

// retire asynchronously removes the wake-up w, which the entity no longer needs, from the timer
// index. If that fails, the wake-up fires without effect, and is retired again.
func (t *timerScheduler) retire(key string, w wakeUpEntry) {
	element := w.element(key)
	t.mu.Lock()
	if timer := t.mu.scheduled[element]; timer != nil && timer.Stop() {
		delete(t.mu.scheduled, element)
	}
	t.mu.Unlock()
	select {
	case t.retired <- element:
	default:
	}
}

// schedule makes a wake-up fire at its time. It reports false if scheduledMax is reached.
func (t *timerScheduler) schedule(element string, w wakeUpEntry, isNew bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.scheduled[element] == nil {
		if t.mu.scheduled == nil || len(t.mu.scheduled) >= scheduledMax {
			return false
		}
		delay := time.Duration(max(w.Due-t.r.host.earliest(), 0)) * time.Millisecond
		t.mu.scheduled[element] = time.AfterFunc(delay, func() { t.due <- dueWakeUp{element, isNew} })
	}
	return true
}

// run reads the timer index and fires wake-ups until ctx ends.
func (t *timerScheduler) run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { consume(ctx, t.due, t.fire) })
	all.Go(func() { consume(ctx, t.retired, t.remove) })
	t.restores.read(ctx)
	all.Go(func() { clock.Every(ctx, markEvery, func() { t.restores.read(ctx) }) })
	all.Go(func() {
		rp := indexRepairer{t: t}
		clock.Every(ctx, markEvery, func() { rp.step(ctx) })
	})
	for n := range uint64(timerShards) {
		all.Go(func() {
			var failures failureTracker
			for {
				pause, err := t.poll(ctx, n)
				if failures.record(ctx, t.r, err) {
					t.r.problems.add(reading.TimersLate, "", "the timer index can't be read")
				}
				if !clock.Sleep(ctx, pause) {
					return
				}
			}
		})
	}
	all.Wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, timer := range t.mu.scheduled {
		timer.Stop()
	}
	t.mu.scheduled = nil
}

// consume runs the given function for each value received from the channel, up to firingMax
// concurrently, until ctx ends.
func consume[E any](ctx context.Context, elements <-chan E, do func(context.Context, E)) {
	var running errgroup.Group
	running.SetLimit(firingMax)
	for {
		select {
		case element := <-elements:
			running.Go(func() error {
				do(ctx, element)
				return nil
			})
		case <-ctx.Done():
			_ = running.Wait()
			return
		}
	}
}

// poll reads shard n of the timer index, if this member is responsible for it, and schedules the
// wake-ups that are due soon. It returns the delay before the next poll.
func (t *timerScheduler) poll(ctx context.Context, n uint64) (time.Duration, error) {
	if !t.r.host.router.RunsHere(t.r.def.Name, strconv.FormatUint(n, 10)) || t.isSuspended() {
		return pollEvery / 3, nil // these conditions may change, so check again soon
	}
	for element, err := range t.shard(n).All(ctx) {
		w, key, ok := parseElement(element)
		switch {
		case err != nil:
			return pollEvery / 3, err
		case !t.isNear(w):
			return pollEvery, nil
		case !ok, w.isScheduled() && t.overdue(w) < overdueAfter:
			continue
		}
		// During a backlog, wait for capacity. If the poll started over instead, wake-ups that keep failing
		// would starve all later ones.
		for !t.schedule(element, w, false) {
			if t.overdue(w) >= reportAfter {
				t.r.problems.add(reading.TimersLate, key, "too many timers are due")
			}
			if !clock.Sleep(ctx, pollEvery/10) {
				return 0, nil
			}
		}
	}
	return pollEvery, nil
}

// overdue returns for how long a wake-up has been due.
func (t *timerScheduler) overdue(w wakeUpEntry) time.Duration {
	return time.UnixMilli(t.r.host.earliest()).Sub(time.UnixMilli(w.Due))
}

// fire wakes up an entity, wherever it runs. If that fails, a later poll finds the wake-up again.
func (t *timerScheduler) fire(ctx context.Context, due dueWakeUp) {
	element := due.element
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.mu.scheduled, element)
	}()
	w, key, _ := parseElement(element)
	began := clock.Now()
	var err error
	for {
		if !due.isNew && t.restores.isInProgress() {
			return // the handler might call an entity that has not been restored yet
		}
		err = t.wake(ctx, key, element)
		if time.Since(began) >= reportAfter || !t.awaitRate(ctx, err) {
			break
		}
	}
	if err == nil || ctx.Err() != nil {
		return
	}
	t.noteFailure(key, w, err)
	if replica.KindOf(err) == replica.KindOverloaded || isFinal(err) {
		clock.Sleep(ctx, refusedPause)
	}
}

// awaitRate pauses if a request_rate has refused a wake-up with err, and then reports true.
func (t *timerScheduler) awaitRate(ctx context.Context, err error) bool {
	refusal, ok := asRateRefusal(err)
	if !ok {
		return false
	}
	pause := max(refusal.RetryAfter, refusedPause)
	// Wake-ups that were refused together must not come back together.
	return clock.Sleep(ctx, pause+time.Duration(t.r.host.random()%uint64(pause)))
}

// wake passes an element of the timer index to its entity.
func (t *timerScheduler) wake(ctx context.Context, key, element string) error {
	within, cancel := context.WithTimeout(ctx, t.r.writeWithin())
	defer cancel()
	call := replica.Call{
		Service: t.r.def.Name,
		Target:  replica.TargetTimers,
		Key:     key,
		Method:  timerMethod,
		Body:    []byte(element),
	}
	call.Request = causal.RequestID(client.NewRequestID())
	_, err := t.r.host.router.Call(within, call)
	return err
}

// fireAgain repeats a wake-up after a delay. It leaves a long delay to the polls, which are less precise.
func (t *timerScheduler) fireAgain(key string, w wakeUpEntry, delay time.Duration) {
	if delay <= horizon {
		time.AfterFunc(delay, func() { t.schedule(w.element(key), w, false) })
	}
}

// noteFailure reports that the wake-up w has failed, unless a retry may still be in time.
func (t *timerScheduler) noteFailure(key string, w wakeUpEntry, err error) {
	isLate := t.overdue(w) >= reportAfter
	if isLate {
		t.r.problems.add(reading.TimersLate, key, "its wake-up fails as "+replica.KindOf(err).String())
	}
	if isLate || isFinal(err) {
		t.reportFailure(key, err)
	}
}

// reportFailure reports that an entity can't be woken up.
func (t *timerScheduler) reportFailure(key string, err error) {
	t.r.metrics.ObserveTimer(false)
	event.TimerStuck.Report(t.r.host.log, "service", t.r.def.Name, "key", key, "error", err.Error())
}

func (t *timerScheduler) remove(ctx context.Context, element string) {
	t.r.limiter.enter()
	defer t.r.limiter.leave()
	w, key, _ := parseElement(element)
	_ = t.setOf(key, w).Remove(ctx, []string{element})
}

// failureTracker reports an event when a task on the timer index has kept failing for reportAfter.
type failureTracker struct {
	since time.Time // zero if the last attempt has succeeded
}

// record records the outcome of an attempt, and reports whether the task keeps failing.
func (tr *failureTracker) record(ctx context.Context, r *serviceRunner, err error) bool {
	switch {
	case err == nil || ctx.Err() != nil:
		tr.since = time.Time{}
	case tr.since.IsZero():
		tr.since = clock.Now()
	case time.Since(tr.since) >= reportAfter:
		event.TimerIndexFailed.Report(r.host.log, "service", r.def.Name, "error", err.Error())
		return true
	}
	return false
}
