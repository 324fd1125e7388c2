package entity

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

// wakeUpEntry is an entry in the index of timers. It says that an entity has to be woken up at some time.
type wakeUpEntry struct {
	// Due is when to wake the entity, in Unix milliseconds, or waitingDue.
	Due int64 `json:"due"`
	// Nonce makes the entry unique, so that an entry which was removed is never relied on again. It
	// is odd if the entity's own member has also started an in-memory timer for it.
	Nonce uint32 `json:"nonce"`
}

const wakeBytes = 8 + 4

// recheckNonce marks the timer index entries that entity.dismiss adds in order to check an entity
// again later. No entity record refers to such an entry.
const recheckNonce = math.MaxUint32 - 1

// element encodes w and the entity's key as an element of the timer index. Elements sort by due
// time.
func (w wakeUpEntry) element(key string) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(w.Due)), w.Nonce)) + key
}

// parseElement is the inverse of wakeUpEntry.element. It reports false for malformed input.
func parseElement(element string) (w wakeUpEntry, key string, ok bool) {
	if len(element) <= wakeBytes {
		return w, "", false
	}
	b := []byte(element[:wakeBytes])
	return wakeUpEntry{int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[8:])}, element[wakeBytes:], true
}

func (w wakeUpEntry) isScheduled() bool { return w.Nonce&1 == 1 }

// newWakeUp returns a unique entry that has no in-memory timer.
func (h *Host) newWakeUp(due int64) wakeUpEntry {
	return wakeUpEntry{Due: due, Nonce: uint32(h.random()%recheckNonce) &^ 1}
}

// arm is called before the given record is stored. It ensures that the timer index has an entry
// that wakes the entity no later than the record's first timer or its mailbox is due.
func (e *entity) arm(ctx context.Context, next *entityRecord) error {
	switch {
	case !next.needsWake():
		next.Wake = wakeUpEntry{}
		return nil
	case e.runner.timers == nil:
		return nil
	case next.isArmed(): // an early wake-up is harmless: it just schedules the next one
		hasNewWork := !maps.Equal(next.Timers, e.record.Timers) || len(next.Outbox) > 0
		if e.isIndexed || !hasNewWork {
			return nil
		}
		return e.ensureIndexed(ctx)
	}
	next.Wake = e.runner.host.newWakeUp(next.firstTime())
	if e.runner.timers.isNear(next.Wake) {
		next.Wake.Nonce |= 1
	}
	err := e.runner.timers.add(ctx, e.Key, next.Wake, true)
	e.isIndexed = err == nil
	return errorOf(err, "the entity's timer can't be stored", false)
}

// disarm undoes arm for a record that was certainly not stored. Otherwise calls that a quota refuses
// would fill the timer index.
func (e *entity) disarm(ctx context.Context, refused entityRecord) {
	for _, w := range e.entriesOnlyIn(refused, e.record) {
		e.isIndexed = false
		e.runner.timers.remove(ctx, w.element(e.Key))
	}
}

// entriesOnlyIn returns the entries of the timer index that r refers to, and other does not. It returns
// none at a member that keeps no index.
func (e *entity) entriesOnlyIn(r, other entityRecord) (only []wakeUpEntry) {
	if e.runner.timers == nil {
		return nil
	}
	for _, w := range []wakeUpEntry{r.Wake, r.Waiting} {
		if w != (wakeUpEntry{}) && w != other.Wake && w != other.Waiting {
			only = append(only, w)
		}
	}
	return only
}

// ensureIndexed adds e.record.Wake to the timer index if it is missing, as it may be after a
// restore from a backup.
func (e *entity) ensureIndexed(ctx context.Context) error {
	t := e.runner.timers
	has, err := t.has(ctx, e.Key, e.record.Wake)
	if err == nil && !has {
		err = t.add(ctx, e.Key, e.record.Wake, false)
	}
	e.isIndexed = err == nil
	return errorOf(err, "the entity's timer can't be stored", false)
}

// wakeUp handles the internal call that fires an entity's timers. The caller must have just
// reloaded the entity's record.
func (e *entity) wakeUp(ctx context.Context, t *queuedCall) error {
	w, _, ok := parseElement(string(t.Body))
	switch {
	case !ok:
		return replica.Invalid("body", "is not a valid entry of the timer index")
	case !e.runner.timers.isNear(w): // not due by this member's clock; leave it in the index
		return nil
	case e.runner.timers.isMirror(): // this site became read-only after the wake-up was scheduled
		return nil
	case w.Due == waitingDue && w == e.record.Waiting:
		return e.wakeMailbox(ctx, w)
	case w != e.record.Wake:
		return e.dismiss(ctx, w)
	case e.record.DueAt() <= e.runner.host.earliest():
		return e.wakeMailbox(ctx, w)
	}
	name, isDue := e.record.firstDue(e.runner.host.earliest())
	if !isDue {
		return e.storeWoken(e.record)
	}
	if e.runner.def.OnTimer == nil {
		return e.runner.errNoTimers()
	}
	if delay := e.runner.host.delayAfter(e.record.Attempts[name]); delay > 0 {
		return e.delayTimer(name, delay)
	}
	if err := e.beginAttempt(ctx, name); err != nil {
		return err
	}
	err := e.runTimer(ctx, t, name)
	if err != nil && err != errWriteConflict && e.hasSlowTimer.Load() {
		e.runner.timers.noteFailure(e.Key, w, err) // the scheduler has stopped waiting
	}
	return err
}

// runTimer fires the named timer for the wake-up t, and stores the outcome.
func (e *entity) runTimer(ctx context.Context, t *queuedCall, name string) error {
	began := clock.Now()
	t.stage.Store(stageHandler)
	next, failure := e.fire(ctx, name)
	t.stage.Store(stageStore)
	e.hasSlowTimer.Store(time.Since(began) >= slowAfter)
	messages := e.takePublished()
	if unstored, ok := failure.(unstoredIDError); ok {
		if replica.KindOf(unstored.error) != replica.KindInvalid { // otherwise the record has no room for the id
			return unstored.error
		}
	}
	if failure == nil {
		err := e.storeWoken(next.withoutAttempt(name))
		if err == nil {
			e.retries.timerSucceeded()
			e.runner.metrics.ObserveTimer(true)
			e.runner.publish(messages)
		}
		if err == nil || replica.KindOf(err) != replica.KindInvalid {
			return err
		}
		failure = err // the state has become too large
	}
	return e.postpone(name, failure, e.timerRetryDelay(began))
}

// dismiss removes from the timer index a wake-up that the stored record does not refer to. A copy
// of the entity at another member may have added it for a write that is still in flight, so dismiss
// ensures that the timers in that write are not lost.
func (e *entity) dismiss(ctx context.Context, w wakeUpEntry) (err error) {
	r := e.runner
	switch {
	case !e.record.isEmpty():
		if e.record.needsWake() && e.record.isArmed() {
			err = e.ensureIndexed(ctx)
		}
		if err == nil {
			err = e.store(ctx, e.record) // makes any conditional write that is still in flight fail
		}
	case w.Nonce != recheckNonce:
		// The entity has no state. Don't write an empty record, because a restore may be about to bring the
		// entity back. Instead, wake it again once any write that is in flight must have ended.
		later := wakeUpEntry{Due: r.host.earliest() + (r.writeWithin() + horizon).Milliseconds(), Nonce: recheckNonce}
		err = errorOf(r.timers.add(ctx, e.Key, later, false), "adding the entity to the timer index", false)
	}
	if err == nil {
		r.timers.retire(e.Key, w)
	}
	return err
}

// writeWithin returns the maximum time between adding a wake-up to the timer index and storing the
// entity record that refers to it.
func (r *serviceRunner) writeWithin() time.Duration {
	return r.def.Limits.Timeout + replica.DefaultTimeout
}

// storeWoken removes the wake-up that has just fired from the record, and stores the record. The
// write gets a new timeout, because the handler may have used up that of the call.
func (e *entity) storeWoken(next entityRecord) error {
	ctx, cancel := context.WithTimeout(e.runner.host.ctx, e.runner.writeWithin())
	defer cancel()
	next.Wake = wakeUpEntry{}
	return e.store(exempt.From(ctx, exempt.RequestRate), next)
}

// firstDue returns the timer that has been due for the longest time.
func (r entityRecord) firstDue(passed int64) (name string, isDue bool) {
	by := passed + 1
	for n, at := range r.Timers {
		winsTie := isDue && at == by && n < name
		if at < by || winsTie {
			name = n
			by = at
			isDue = true
		}
	}
	return name, isDue
}

// fire runs the OnTimer handler for the named timer, and returns the resulting record.
func (e *entity) fire(ctx context.Context, name string) (entityRecord, error) {
	e.undelivered = e.record.Outbox
	handler := func(ctx context.Context) ([]byte, error) {
		e.CancelTimer(name)
		return nil, e.runner.def.OnTimer(ctx, e.typed, name)
	}
	answer, err := e.runWithStoredID(ctx, timerMethod, name, timerIDsOf, e.record.Timers, handler)
	switch {
	case err != nil:
		return entityRecord{}, err
	case answer.Failed:
		return entityRecord{}, errors.New(string(answer.Body))
	}
	next, err := e.outcome(e.record, false)
	// The handler may have set the timer again for the same time.
	next.TimerIDs = next.TimerIDs.without(func(timer string, _ []byte) bool { return timer == name })
	return next, err
}

// postpone rolls back the changes of a timer that has failed, and sets the timer again. If it
// stayed due, it would block the entity's later timers.
func (e *entity) postpone(name string, failure error, delay time.Duration) error {
	r := e.runner
	r.metrics.ObserveTimer(false)
	event.TimerFailed.Report(r.host.log, "service", r.def.Name, "key", e.Key, "timer", name, "error", failure.Error())
	r.problems.add(reading.EntityFailing, e.Key, "its timer fails")
	next, err := e.outcome(e.record, true)
	if err != nil {
		return err
	}
	return e.storePostponed(next.withoutAttempt(name), name, delay)
}

// storePostponed stores a record in which the named timer is due after the given delay.
func (e *entity) storePostponed(next entityRecord, name string, delay time.Duration) error {
	next.Timers = maps.Clone(next.Timers)
	next.Timers[name] = e.runner.host.earliest() + delay.Milliseconds()
	return e.storeWoken(next)
}
