package entity

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// failurePauseFactor is how many times as long as a handler took to fail its entity is then free of
	// retries. So those of timers, and those of messages, each take at most a third of its time.
	failurePauseFactor = 2
	// A timer fires again timerRetry after a failure. If many keep failing, a member keeps their
	// retries timerRetryGap apart, but delays none by more than timerRetryMax.
	timerRetry    = 10 * time.Second
	timerRetryGap = 50 * time.Millisecond
	timerRetryMax = time.Hour
	// A failure counts as the entity's first if it comes timerFailuresApart after the last retry was due.
	// A call has then cancelled or postponed the timer that failed before.
	timerFailuresApart = time.Minute
)

// retryShare is an entity's memory of its failed handlers.
type retryShare struct {
	// timersFrom and messagesFrom are the earliest times for a further retry of each kind.
	timersFrom, messagesFrom time.Time
	// firstRetry and lastRetry are the times for which the entity's failing timers were first and last set
	// again. Both are zero after a timer has succeeded.
	firstRetry, lastRetry time.Time
}

// messageRetryFailed records that the retry of a message, which began at the given time, has just failed.
func (s *retryShare) messageRetryFailed(began time.Time) {
	s.messagesFrom = clock.Now().Add(failurePauseFactor * time.Since(began))
}

// timerSucceeded records that the entity's timers have stopped failing.
func (s *retryShare) timerSucceeded() {
	s.firstRetry = time.Time{}
	s.lastRetry = time.Time{}
}

// timerRetryDelay returns the delay for a timer that began at the given time, and has just failed. Other
// entities delay it by at most as long as this entity's timers have been retried.
func (e *entity) timerRetryDelay(began time.Time) time.Duration {
	s, now := &e.retries, clock.Now()
	delay := timerRetry
	if began.Sub(s.lastRetry) > timerFailuresApart {
		s.firstRetry = now.Add(timerRetry)
	} else {
		delayMax := min(max(now.Sub(s.firstRetry), timerRetry), timerRetryMax)
		delay = max(delay, e.runner.timers.retries.reserve(delayMax))
	}
	s.timersFrom = later(s.timersFrom, began).Add((1 + failurePauseFactor) * now.Sub(began))
	delay = min(max(delay, s.timersFrom.Sub(now)), timerRetryMax)
	s.lastRetry = later(s.lastRetry, now.Add(delay))
	return delay
}

// retrySchedule spaces the retries of a service's timers. It is safe for concurrent use.
type retrySchedule struct {
	mu struct {
		sync.Mutex
		// last is the time of the latest retry.
		last time.Time
	}
}

// reserve returns the delay until the next free time, but at most delayMax.
func (s *retrySchedule) reserve(delayMax time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Now()
	delay := min(later(s.mu.last, now).Sub(now)+timerRetryGap, delayMax)
	s.mu.last = later(s.mu.last, now.Add(delay))
	return delay
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
