package entity

import (
	"context"
	"maps"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

// A handler that may have crashed its member runs again after crashDelayMin. The delay grows by
// crashDelayFactor with each further crash, up to crashDelayMax. It grows steeply, because each crash
// interrupts all users of a member.
const (
	crashDelayMin    = 10 * time.Second
	crashDelayFactor = 4
	crashDelayMax    = time.Hour
)

// nextAttempt returns the attempt that follows last, which may be zero. Jitter makes the delay up to
// twice as long, so that the handlers which one crash has interrupted don't run together again.
func (h *Host) nextAttempt(last mailbox.Attempt) mailbox.Attempt {
	delay := crashDelayMin
	for i := 0; i < last.Count && delay < crashDelayMax; i++ {
		delay = min(delay*crashDelayFactor, crashDelayMax)
	}
	delay += time.Duration(h.random() % uint64(delay))
	now := h.earliest()
	return mailbox.Attempt{Count: last.Count + 1, Host: h.id, Began: now, RetryAt: now + delay.Milliseconds()}
}

// delayAfter returns how much longer a timer has to wait because of its last attempt, which may be zero.
func (h *Host) delayAfter(last mailbox.Attempt) time.Duration {
	if last.Count == 0 || last.Host == h.id { // this process has not crashed: only the outcome's write has failed
		return 0
	}
	stored := time.Duration(last.RetryAt-h.earliest()) * time.Millisecond
	// All delays may have ended while the member was down. So the jitter applies again after its start.
	jitter := time.Duration(last.RetryAt%crashDelayMin.Milliseconds()) * time.Millisecond
	return max(stored, jitter-time.Since(h.started), 0)
}

// beginAttempt stores an attempt for a timer that is about to fire. It saves that write for a
// punctual timer: if that one crashes its member, it is overdue the next time.
func (e *entity) beginAttempt(ctx context.Context, timer string) error {
	h := e.runner.host
	last, hasBegun := e.record.Attempts[timer]
	isPunctual := h.earliest()-e.record.Timers[timer] < overdueAfter.Milliseconds()
	if (hasBegun && last.Host == h.id) || (!hasBegun && isPunctual) {
		return nil
	}
	next := e.record
	next.Attempts = make(map[string]mailbox.Attempt)
	maps.Copy(next.Attempts, e.record.Attempts)
	next.Attempts[timer] = h.nextAttempt(last)
	err := e.store(ctx, next)
	if err != nil && replica.KindOf(err) == replica.KindInvalid {
		return nil // the record has no room for the attempt, and this timer may be what shrinks it
	}
	return err
}

// delayTimer handles the wake-up for a timer that may not begin its next attempt yet.
func (e *entity) delayTimer(timer string, delay time.Duration) error {
	r, last := e.runner, e.record.Attempts[timer]
	event.TimerInterrupted.Report(r.host.log, "service", r.def.Name, "key", e.Key, "timer", timer,
		"attempts", last.Count, "delay", delay.Round(time.Second).String())
	if last.Count > 1 { // any death of a member interrupts some timers once
		r.problems.add(reading.EntityFailing, e.Key, "members keep dying during its timer")
	}
	if r.host.earliest() < last.Began+r.writeWithin().Milliseconds() {
		// Another copy of the entity may still be running the timer, and a write would make it fail.
		r.timers.fireAgain(e.Key, e.record.Wake, delay)
		return nil
	}
	// Let the entity's other timers pass. Short steps keep the alarm up wherever the entity runs.
	return e.storePostponed(e.record, timer, min(delay, timerRetry))
}

// withoutAttempt returns r without the attempt of the given timer.
func (r entityRecord) withoutAttempt(timer string) entityRecord {
	r.Attempts = maps.Clone(r.Attempts)
	delete(r.Attempts, timer)
	return r
}

// withoutCancelledAttempts returns r without the attempts of timers that are no longer set.
func (r entityRecord) withoutCancelledAttempts() entityRecord {
	for timer := range r.Attempts {
		if _, isSet := r.Timers[timer]; !isSet {
			r = r.withoutAttempt(timer)
		}
	}
	return r
}
