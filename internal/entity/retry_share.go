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
)

// retryShare is an entity's memory of its failed handlers.
type retryShare struct {
	// timersFrom and messagesFrom are the earliest times for a further retry of each kind. timersFrom is
	// zero if no timer has failed since the entity came into memory.
	timersFrom, messagesFrom time.Time
}

// messageFailed records that the handler of a message, which began at the given time, has just failed.
func (s *retryShare) messageFailed(began time.Time) {
	s.messagesFrom = later(s.messagesFrom, clock.Now().Add(failurePauseFactor*time.Since(began)))
}

// timerRetryDelay returns the delay for a timer that began at the given time, and has just failed.
func (e *entity) timerRetryDelay(began time.Time) time.Duration {
	s := &e.retries
	delay := timerRetry
	if !s.timersFrom.IsZero() {
		delay = max(delay, e.runner.timers.retries.reserve())
	}
	s.timersFrom = later(s.timersFrom, began).Add((1 + failurePauseFactor) * time.Since(began))
	return min(max(delay, time.Until(s.timersFrom)), timerRetryMax)
}

// retrySchedule spaces the retries of a service's timers. It is safe for concurrent use.
type retrySchedule struct {
	mu struct {
		sync.Mutex
		// since is when timers began to fail, and last is the time of the latest retry.
		since, last time.Time
	}
}

// reserve returns the delay until the next free time. That is at most as long as timers have been
// failing, so a short outage causes only short delays.
func (s *retrySchedule) reserve() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Now()
	if now.Sub(s.mu.last) > timerRetry {
		s.mu.since = now
		s.mu.last = now
	}
	delay := max(s.mu.last.Sub(now), 0) + timerRetryGap
	delay = min(delay, max(now.Sub(s.mu.since), timerRetry), timerRetryMax)
	s.mu.last = now.Add(delay)
	return delay
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
