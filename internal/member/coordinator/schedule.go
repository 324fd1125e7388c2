package coordinator

import (
	"container/heap"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// sweepGrain is the precision of the schedule: its timer fires only at multiples of sweepGrain. Under load, nearly every read
// sets a wake-up for hedging (asking one more owner), and an exact timer would wake a thread for nearly each of them.
const sweepGrain = 2 * time.Millisecond

// schedule wakes flights at the times that they have asked for, with one timer for all. A timer for each flight would
// make the runtime wake a thread whenever a request begins. The zero value is an empty schedule.
//
// When the timer fires, a sweep wakes the flights that are due, and sets the timer for the next one. Most flights finish
// long before their time, and leave the timer as it is. A sweep that finds the schedule empty leaves the timer off, so an
// idle member sleeps.
type schedule struct {
	mu struct {
		sync.Mutex
		flights byTime
		timer   *time.Timer
		// origin is the time from which the multiples of sweepGrain are counted. next is when the timer fires, or zero if it
		// is off.
		origin, next time.Time
	}
}

// appointment is a flight's entry in the schedule. The schedule's lock guards it.
type appointment struct {
	at    time.Duration // when to wake the flight, as an offset from schedule.mu.origin
	place int           // index in schedule.mu.flights plus 1; 0 if the flight is not there
}

// set schedules one call of f.wake for the time at. The call may be up to sweepGrain late. If f is already in the schedule,
// the new time replaces the old one.
func (s *schedule) set(f *flight, now, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.origin.IsZero() {
		s.mu.origin = now
	}
	// Compute the offset as (now - origin) + (at - now): now and origin have monotonic clock readings, but `at` may lack one.
	f.appointment.at = now.Sub(s.mu.origin) + min(at.Sub(now), waitMax)
	if f.appointment.place == 0 {
		heap.Push(&s.mu.flights, f)
	} else {
		heap.Fix(&s.mu.flights, f.appointment.place-1)
	}
	s.setTimerLocked(now)
}

// waitMax caps how far ahead a flight is scheduled, so that a huge timeout can't overflow. A flight woken early reschedules itself.
const waitMax = time.Hour

// remove takes f out of the schedule. If the timer has just fired, f may still be woken once.
func (s *schedule) remove(f *flight) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.appointment.place != 0 {
		heap.Remove(&s.mu.flights, f.appointment.place-1)
	}
}

// setTimerLocked makes sure that the timer fires in time for the earliest flight.
func (s *schedule) setTimerLocked(now time.Time) {
	if len(s.mu.flights) == 0 {
		return
	}
	at := s.mu.origin.Add((s.mu.flights[0].appointment.at + sweepGrain - 1).Truncate(sweepGrain))
	if !s.mu.next.IsZero() && !at.Before(s.mu.next) {
		return
	}
	s.mu.next = at
	if s.mu.timer == nil {
		s.mu.timer = time.AfterFunc(at.Sub(now), s.sweep)
	} else {
		s.mu.timer.Reset(at.Sub(now))
	}
}

func (s *schedule) sweep() {
	var due []*flight
	s.mu.Lock()
	now := clock.Now()
	for elapsed := now.Sub(s.mu.origin); len(s.mu.flights) > 0 && s.mu.flights[0].appointment.at <= elapsed; {
		due = append(due, heap.Pop(&s.mu.flights).(*flight))
	}
	s.mu.next = time.Time{}
	s.setTimerLocked(now)
	s.mu.Unlock()
	for _, f := range due {
		f.wake()
	}
}

// byTime is a heap.Interface with the earliest flight first.
type byTime []*flight

func (h byTime) Len() int           { return len(h) }
func (h byTime) Less(i, j int) bool { return h[i].appointment.at < h[j].appointment.at }

func (h byTime) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].appointment.place, h[j].appointment.place = i+1, j+1
}

func (h *byTime) Push(x any) {
	f := x.(*flight)
	*h = append(*h, f)
	f.appointment.place = len(*h)
}

func (h *byTime) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	f.appointment.place = 0
	return f
}
