package entity

import (
	"container/list"
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// serviceRunner runs one service at one member.
type serviceRunner struct {
	host      *Host
	def       *Definition
	metrics   *metrics.Service
	timers    *timerScheduler // nil if the service has neither timers nor messages
	deliverer *deliverer      // nil if timers is
	// hasTypes is set once the service's bucket types are known to exist.
	hasTypes atomic.Bool
	// isAlwaysLoadable is true if the type of the state makes checkLoadable unnecessary.
	isAlwaysLoadable bool
	problems         problemTracker
	recent           recentAnswers
	limiter          callLimiter

	mu struct {
		sync.Mutex
		entities map[ring.PartitionID]map[string]*entity
		count    int // total number of entities in memory
		// idle lists the entities without pending calls, least recently used first. A visit by
		// Partition.Each does not count as use.
		idle list.List
		// calls counts the calls that wait or run.
		calls int
		// slowWakeUps is for entities whose last timer was slow, and wakeUps for all others. Together they
		// leave a quarter of CallsMax to clients.
		wakeUps, slowWakeUps wakeUpQuota
	}
}

// entity is an entity in memory. Only the goroutine that drains its queue uses the fields above the queue.
type entity struct {
	Handle
	partition ring.PartitionID
	// typed is the *service.Entity that handlers receive, and the field state points to the state
	// within it. Both are nil while the entity is not loaded.
	typed, state any
	storedState
	// storing orders the write of a group commit and that of a handler's id, which may run beside it.
	storing sync.Mutex
	retries retryShare
	// blockedUntil is when the last handler ended that ran for blockingAfter or longer.
	blockedUntil time.Time

	// These are guarded by serviceRunner.mu.
	queue []*queuedCall
	// isWorking is true while drainQueue runs. The queue may still be empty, because a group commit
	// finishes its calls itself.
	isWorking bool
	// begun is the number of calls at the front of the queue that have joined a group commit. The first
	// call counts as begun even while this is 0.
	begun     int
	idleSince time.Time
	// idle is the entity's element of serviceRunner.mu.idle. It is nil from the arrival of a call
	// until the queue is empty, so an entity with calls is never unloaded.
	idle *list.Element

	// hasSlowTimer is true if the handler of the entity's last timer ran for slowAfter or longer.
	hasSlowTimer atomic.Bool
	// isPruning is true while a job that prunes the inbox waits or runs.
	isPruning atomic.Bool
}

// queuedCall is a call that is queued or running.
type queuedCall struct {
	replica.Call
	deadline    time.Time
	traceparent string
	// visit, if not nil, is called with the entity's state instead of running a method. Partition.Each
	// sets it.
	visit func(state any)
	// isMailboxUpdate is true if the call applies updates instead of running a method. Until the call
	// begins, serviceRunner.mu guards them.
	isMailboxUpdate bool
	updates         []mailboxUpdate
	// outboxReadTime is how long a delivery has waited for the read of its sender.
	outboxReadTime time.Duration
	// repeatsRead is true if an earlier attempt has only read, so that the method may run again.
	repeatsRead bool
	// hasRun is true if the method has been called.
	hasRun bool
	// isTooSlow is true if the method has returned after its deadline.
	isTooSlow bool
	// needsOwnWrite is true if the call must not join a group commit.
	needsOwnWrite bool
	// published holds the topic messages that the handler published in its last run, if that run
	// succeeded.
	published publications
	// quota is the quota that a wake-up counts against, and nil for other calls. stage says what a
	// wake-up waits for.
	quota *wakeUpQuota
	stage atomic.Int32

	done   chan struct{} // closed when answer and err are set
	answer replica.CallAnswer
	err    error
}

func (t *queuedCall) finish(answer replica.CallAnswer, err error) {
	t.answer, t.err = answer, err
	close(t.done)
	for _, update := range t.updates {
		update.finish(err)
	}
}

func newServiceRunner(h *Host, def *Definition, m *metrics.Service) *serviceRunner {
	r := &serviceRunner{host: h, def: def, metrics: m}
	r.mu.entities = make(map[ring.PartitionID]map[string]*entity)
	r.mu.wakeUps.limit = max(def.Limits.CallsMax/2, 1)
	r.mu.slowWakeUps.limit = max(def.Limits.CallsMax/4, 1)
	r.problems.r = r
	r.limiter.limit = h.activeCallsMax
	if def.Kind == InMemory {
		r.limiter.limit = unlimited
	}
	_, state := def.New(&Handle{runner: r})
	r.isAlwaysLoadable = def.Kind != Strict || isAlwaysLoadable(reflect.TypeOf(state))
	if def.hasWakeUps() {
		r.deliverer = newDeliverer(r)
		r.timers = newTimerScheduler(r)
	}
	return r
}

// run does the service's background work until ctx ends.
func (r *serviceRunner) run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() {
		clock.Every(ctx, min(time.Second, max(r.def.Limits.IdleAfter, time.Millisecond)), r.unloadIdle)
	})
	if r.awaitTypes(ctx) && r.timers != nil {
		all.Go(func() { r.deliverer.run(ctx) })
		r.timers.run(ctx)
	}
	all.Wait()
}

func (r *serviceRunner) call(
	ctx context.Context, p ring.PartitionID, call replica.Call, traceparent string,
) (answer replica.CallAnswer, err error) {
	began := clock.Now()
	defer func() { r.metrics.ObserveCall(time.Since(began), answer.Failed, err) }()
	if err := r.check(call); err != nil {
		return answer, err
	}
	t := &queuedCall{Call: call, traceparent: traceparent, done: make(chan struct{})}
	t.deadline, _ = ctx.Deadline()
	t.repeatsRead = repeatsRead(t.Call)
	t.Resent = t.Resent && t.Target == replica.TargetEntity && !t.AtMostOnce
	t.IsFirst = t.IsFirst && t.Once && !t.Resent
	if err := r.awaitTurn(ctx, p, t); err != nil {
		return answer, err
	}
	awaited := t
	if call.Target == replica.TargetPartition {
		err = r.beginInPartition(t)
	} else {
		awaited, err = r.enqueue(p, t)
	}
	if err != nil {
		return answer, err
	}
	if t.isWakeUp() {
		return answer, awaitWakeUp(ctx, awaited, awaited != t)
	}
	select {
	case <-awaited.done:
		return awaited.answer, awaited.err
	case <-ctx.Done():
	}
	if r.withdraw(p, t) {
		return answer, errNotBegun
	}
	return answer, errNotEnded(ctx)
}

// errNotEnded returns the error of a call that goes on after its caller's context has ended.
func errNotEnded(ctx context.Context) error {
	return &replica.Error{
		Kind:         replica.KindUnknown,
		MaybeApplied: true,
		Message:      "the call has not ended in time: " + context.Cause(ctx).Error(),
	}
}

// check returns an error if the service can't carry out such a call.
func (r *serviceRunner) check(call replica.Call) error {
	d := r.def
	switch {
	case call.Target == replica.TargetTimers && r.timers == nil:
		return r.errNoTimers()
	case call.Target == replica.TargetMessages:
		return r.checkDelivery(call)
	case call.Target == replica.TargetEntity && d.PartitionMethods[call.Method] != nil:
		return replica.ReasonNoMethod.Errorf("%s of service %q is for all partitions, and takes no key",
			call.Method, d.Name)
	case call.Target == replica.TargetEntity && d.Methods[call.Method] == nil:
		return replica.ReasonNoMethod.Errorf("service %q has no method %.64q for entities; it has: %s",
			d.Name, call.Method, namesOf(d.Methods))
	case call.Target == replica.TargetPartition && d.PartitionMethods[call.Method] == nil:
		return replica.ReasonNoMethod.Errorf("service %q has no method %.64q for all partitions; it has: %s",
			d.Name, call.Method, namesOf(d.PartitionMethods))
	case call.Once && call.Target == replica.TargetPartition:
		return replica.Invalid("delivery",
			"can't be exactly once for a call of a partition: only a single entity has a record in which to detect a retry")
	case call.Once && d.Kind == Merging:
		return replica.Invalid("delivery",
			"can't be exactly once for service %q: its state merges, so both sides of a network partition may execute the call. Call it at most once, without a request id", d.Name)
	case call.Resent && d.Kind == Merging && call.Target == replica.TargetEntity && !call.AtMostOnce:
		return errNotResent
	}
	return nil
}

// errNoTimers passes a wake-up on to a member whose version of the service has a handler for timers.
func (r *serviceRunner) errNoTimers() error {
	return replica.Errorf(replica.KindNotOwner, "service %q has no timers at this member", r.def.Name)
}

func namesOf[V any](methods map[string]V) string {
	if len(methods) == 0 {
		return "none"
	}
	return strings.Join(slices.Sorted(maps.Keys(methods)), ", ")
}

// enqueue adds a call to the queue of its entity, and returns t. If another attempt of the same
// call is in the queue already, it returns that one instead. But a resent attempt queues up behind
// a first one, because the entity has to remember it.
func (r *serviceRunner) enqueue(p ring.PartitionID, t *queuedCall) (*queuedCall, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.mu.entities[p][t.Key]
	if e != nil {
		i := slices.IndexFunc(e.queue, func(other *queuedCall) bool {
			return other.Request == t.Request && other.visit == nil && (other.isAlwaysRemembered() || !t.isAlwaysRemembered())
		})
		if i >= 0 {
			return e.queue[i], nil
		}
	}
	if t.isWakeUp() {
		if original, err := r.admitWakeUpLocked(e, t); original != nil || err != nil {
			return original, err
		}
	}
	err := r.checkCallsLocked()
	if err == nil && e == nil {
		e, err = r.addEntityLocked(p, t.Key)
	}
	if err == nil {
		err = r.appendLocked(e, t)
	}
	if err != nil {
		return nil, err
	}
	if e.idle != nil {
		r.mu.idle.Remove(e.idle)
		e.idle = nil
	}
	return t, nil
}

// enqueueVisit queues t, a visit by Partition.Each, at its entity. A visit neither loads the entity
// nor keeps it in memory. It is not checked against CallsMax, because it is part of a call that was
// already admitted.
func (r *serviceRunner) enqueueVisit(p ring.PartitionID, t *queuedCall) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.mu.entities[p][t.Key]; e != nil {
		return r.appendLocked(e, t)
	}
	t.finish(replica.CallAnswer{}, nil)
	return nil
}

func (r *serviceRunner) appendLocked(e *entity, t *queuedCall) error {
	if most := r.def.Limits.QueueMax; len(e.queue) > most {
		return r.overloaded("the entity's queue is full with %d calls (QueueMax)", most)
	}
	if !e.isWorking {
		if !r.host.calls.Enter() {
			return ErrNotRunning
		}
		r.host.workers.Do(func() {
			defer r.host.calls.Leave()
			r.drainQueue(e) // drainQueue locks r.mu first, so it will see t in the queue
		})
	}
	e.queue = append(e.queue, t)
	e.isWorking = true
	r.addCallsLocked(t, 1)
	return nil
}

// withdraw takes t out of its entity's queue if it still waits there, and reports whether it did.
// This keeps abandoned calls from piling up behind a hung handler until they reach CallsMax.
func (r *serviceRunner) withdraw(p ring.PartitionID, t *queuedCall) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.mu.entities[p][t.Key]
	if e == nil {
		return false
	}
	i := slices.Index(e.queue, t)
	if i < max(e.begun, 1) {
		return false
	}
	e.queue = slices.Delete(e.queue, i, i+1)
	r.addCallsLocked(t, -1)
	t.finish(replica.CallAnswer{}, errNotBegun)
	return true
}

func (r *serviceRunner) checkCallsLocked() error {
	if most := r.def.Limits.CallsMax; r.mu.calls >= most {
		return r.overloaded("the member has reached its limit of %d calls in flight (CallsMax)", most)
	}
	return nil
}

// addCallsLocked adds n, which is 1 or -1, to each count of calls that includes t.
func (r *serviceRunner) addCallsLocked(t *queuedCall, n int) {
	if t.quota != nil {
		t.quota.used += n
	}
	r.mu.calls += n
	r.metrics.Calls.Set(float64(r.mu.calls))
}

func (r *serviceRunner) overloaded(format string, limit int) error {
	e := replica.Errorf(replica.KindOverloaded, "service %q: "+format, r.def.Name, limit)
	e.RetryAfter = 100 * time.Millisecond
	return e
}

// addEntityLocked adds an idle entity. At EntitiesMax, it first unloads the least recently used one.
func (r *serviceRunner) addEntityLocked(p ring.PartitionID, key string) (*entity, error) {
	if most := r.def.Limits.EntitiesMax; r.mu.count >= most {
		if r.mu.idle.Len() == 0 {
			return nil, r.overloaded("can't load another entity: all %d entities at the member are busy (EntitiesMax)",
				most)
		}
		r.unloadOldestLocked()
	}
	e := &entity{Handle: Handle{Key: key, runner: r}, partition: p}
	e.idleSince = clock.Now()
	e.idle = r.mu.idle.PushBack(e)
	if r.mu.entities[p] == nil {
		r.mu.entities[p] = make(map[string]*entity)
	}
	r.mu.entities[p][key] = e
	r.mu.count++
	r.metrics.Entities.Set(float64(r.mu.count))
	return e, nil
}

func (r *serviceRunner) unloadOldestLocked() {
	e := r.mu.idle.Remove(r.mu.idle.Front()).(*entity)
	delete(r.mu.entities[e.partition], e.Key)
	if len(r.mu.entities[e.partition]) == 0 {
		delete(r.mu.entities, e.partition) // free the memory, since Go maps never shrink
	}
	r.mu.count--
	r.metrics.Entities.Set(float64(r.mu.count))
}

// unloadIdle unloads the entities that have had no call for Limits.IdleAfter.
func (r *serviceRunner) unloadIdle() {
	since := clock.Now().Add(-r.def.Limits.IdleAfter)
	for r.unloadIfIdleSince(since) {
	}
}

func (r *serviceRunner) unloadIfIdleSince(t time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := r.mu.idle.Front()
	if oldest == nil || oldest.Value.(*entity).idleSince.After(t) {
		return false
	}
	r.unloadOldestLocked()
	return true
}

// drainQueue runs the calls in an entity's queue, until the queue is empty.
func (r *serviceRunner) drainQueue(e *entity) {
	r.mu.Lock()
	for len(e.queue) > 0 {
		e.begun = 0
		t := e.queue[0]
		r.mu.Unlock()
		e.executeFirst(t)
		r.mu.Lock()
	}
	e.queue = nil
	e.isWorking = false
	if e.idle == nil {
		e.idleSince = clock.Now()
		e.idle = r.mu.idle.PushBack(e)
	}
	r.mu.Unlock()
}

// executeFirst carries out t, which is the first call in the queue, and the calls that share its write.
func (e *entity) executeFirst(t *queuedCall) {
	r := e.runner
	if err := r.awaitRoom(t); err != nil {
		e.finishFirst(replica.CallAnswer{}, err)
		return
	}
	defer r.limiter.leave()
	if e.mayShareFirst() {
		e.executeShared()
		return
	}
	answer, err := r.runCall(t, func(ctx context.Context) (replica.CallAnswer, error) { return e.execute(ctx, t) })
	if err == nil {
		r.publish(t.published)
	}
	e.finishFirst(answer, err)
}

// awaitRoom waits until the member has room for t. It leaves t at least half of its time.
func (r *serviceRunner) awaitRoom(t *queuedCall) error {
	t.stage.Store(stageStore)
	if t.Nested {
		r.limiter.enter()
		return nil
	}
	return r.limiter.begin(r.host.ctx, t.isBackground(), time.Until(t.deadline)/2)
}

// finishFirst finishes the first call in the queue, which has shared no write.
func (e *entity) finishFirst(answer replica.CallAnswer, err error) {
	e.runner.mu.Lock()
	defer e.runner.mu.Unlock()
	e.finishFirstLocked(answer, err)
}

// finishFirstLocked finishes the first call in the queue. The call leaves the queue before its
// callers learn the outcome, so that a retry is queued as a new call.
func (e *entity) finishFirstLocked(answer replica.CallAnswer, err error) {
	t := e.queue[0]
	e.queue[0] = nil
	e.queue = e.queue[1:]
	e.begun = max(e.begun-1, 0)
	e.runner.addCallsLocked(t, -1)
	if err == nil && (t.IsFirst || t.isAtLeastOnce()) && e.runner.def.Kind != Merging {
		e.runner.recent.add(t.hash(), answer)
	}
	t.finish(answer, err)
}
