package entity

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// slowAfter is how long a timer's handler may run before it counts as slow. The scheduler then stops
// waiting for it, so it gets past firingMax slow timers in each such period.
const slowAfter = 250 * time.Millisecond

// timerMethod is the method of the internal call that wakes an entity.
const timerMethod = "OnTimer"

var errEntityBusy = replica.Errorf(replica.KindUnavailable, "the timer waits for earlier calls of its entity")

func (t *queuedCall) isWakeUp() bool {
	return t.Target == replica.TargetTimers && t.Method == timerMethod
}

func (t *queuedCall) repeatsWakeUp(other *queuedCall) bool {
	return other.isWakeUp() && bytes.Equal(other.Body, t.Body)
}

// wakeUpQuota bounds one kind of wake-ups that wait or run at a member. It is guarded by
// serviceRunner.mu.
type wakeUpQuota struct{ used, limit int }

// admitWakeUpLocked assigns a quota to the wake-up t, or returns an error if that quota is used up.
// The entity e is nil if it is not in memory.
//
// Each poll of the timer index repeats the wake-ups that have not ended. If t is such a duplicate,
// admitWakeUpLocked returns the original instead.
func (r *serviceRunner) admitWakeUpLocked(e *entity, t *queuedCall) (original *queuedCall, _ error) {
	t.quota = &r.mu.wakeUps
	if e != nil {
		if i := slices.IndexFunc(e.queue, t.repeatsWakeUp); i >= 0 {
			return e.queue[i], nil
		}
		if e.hasSlowTimer.Load() {
			t.quota = &r.mu.slowWakeUps
		}
	}
	if t.quota.used >= t.quota.limit {
		return nil, r.overloaded("%d timers in flight have used up their share of CallsMax", t.quota.limit)
	}
	return nil, nil
}

// The stages of a wake-up, in queuedCall.stage.
const (
	stageQueued = iota
	stageStore
	stageHandler
)

// awaitWakeUp returns the outcome of a wake-up, but waits for no slow handler. The wake-up then goes
// on by itself, and stays in the timer index until it has succeeded. awaitWakeUp does wait for a slow
// store, which further wake-ups would only slow down more.
func awaitWakeUp(ctx context.Context, t *queuedCall, isDuplicate bool) error {
	wait := slowAfter
	if isDuplicate {
		wait = 0
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		select {
		case <-t.done:
			if isDuplicate {
				return nil // otherwise one failure would be reported twice
			}
			return t.err
		case <-ctx.Done():
			return errNotEnded(ctx)
		case <-timer.C:
		}
		switch t.stage.Load() {
		case stageQueued:
			return errEntityBusy
		case stageHandler:
			return nil
		}
		timer.Reset(slowAfter)
	}
}
