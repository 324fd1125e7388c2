package clock

import (
	"slices"
	"time"
)

// Span is the current time with its uncertainty: the true time is between Earliest and Latest. The two are
// equal while the clocks agree. No single wrong clock can make Earliest too late, or Latest too
// early, unless the cluster has no other clock.
//
// Code that hides, deletes or fires something when a time has come must compare with Earliest. Code
// that stores such a time, such as the expiry of a TTL, must count from Latest. So a wrong clock
// makes things happen late, and never early.
type Span struct{ Earliest, Latest time.Time }

// unknownEarliest is the value of Span.Earliest while no other clock has confirmed the time. It is
// the lowest expiry time that a stored value can have.
var unknownEarliest = time.UnixMilli(1)

// Exactly returns a Span at t without any uncertainty.
func Exactly(t time.Time) Span { return Span{t.Round(0), t.Round(0)} }

// Unknown returns the Span to use while no other clock has confirmed the time. The argument is the
// local clock's time.
func Unknown(own time.Time) Span { return Span{unknownEarliest, own.Round(0)} }

// Known reports whether s is a real estimate, rather than a result of [Unknown]. If not, Earliest
// is in 1970, and Latest is what this machine's clock shows, which may be too early.
func (s Span) Known() bool { return s.Earliest.After(unknownEarliest) }

// Estimate is a Span, together with the moment at which it was computed.
type Estimate struct {
	Span
	// At is the value of [Now] when the estimate was made.
	At time.Time
}

// Advanced extrapolates e to a later moment, which must come from [Now]. It uses monotonic time, so
// setting this machine's clock does not affect the result.
func (e Estimate) Advanced(now time.Time) Span {
	elapsed := now.Sub(e.At)
	if !e.Known() {
		return Unknown(e.Latest.Add(elapsed))
	}
	return Span{e.Earliest.Add(elapsed), e.Latest.Add(elapsed)}
}

// readingError is the measurement error, due to network delay and busy machines, of reading another
// member's clock. A clock within readingError of the median counts as exact.
const readingError = 500 * time.Millisecond

// Estimate estimates the true time of day at the given moment, which must come from [Now]. The
// first of these rules that applies decides:
//
//  1. If a majority of the clocks (at least two) agree, the estimate is their time.
//  2. The time that was last agreed on, plus the time that has elapsed since, counts as one more
//     clock. If more than half agree now, it is their time. So a member keeps the time while it is
//     isolated, or while the only other clock is wrong.
//  3. If there are several clocks, the time is between the earliest and the latest.
//  4. The time is not known.
//
// isAlone is true if the cluster has no other clock to wait for. The member then trusts its own
// clock. Other clocks can widen the resulting span, but can't outvote the member's clock.
func (c *PeerClocks) Estimate(now time.Time, isAlone bool) Estimate {
	c.mu.Lock()
	defer c.mu.Unlock()
	own, times := now.Round(0), c.timesLocked(now)
	if isAlone {
		return Estimate{spanAround(own, times), now}
	}
	isConclusive := func() bool { return len(times) > 1 && verdictOf(own, times).Agreed() }
	if last := c.mu.agreed; !isConclusive() && !last.ours.IsZero() {
		times = append(times, last.theirs.Add(now.Sub(last.ours)))
	}
	switch {
	case isConclusive():
		span := agreedSpan(own, times)
		c.mu.agreed = clockSample{span.Earliest, now}
		return Estimate{span, now}
	case len(times) > 1:
		return Estimate{spanAround(own, times), now}
	}
	return Estimate{Unknown(own), now}
}

// agreedSpan returns the time of day, given that a majority of the clocks in times agree. The first
// argument is this member's time, which the slice must include.
func agreedSpan(own time.Time, times []time.Time) Span {
	v := verdictOf(own, times)
	if v.Differs() {
		return Exactly(v.Median)
	}
	// With an even number of clocks, cover both middle values.
	return spanAround(own, []time.Time{own, v.Median, times[len(times)/2]})
}

// spanAround returns the span from the earliest to the latest of times, which must include own,
// this member's time. If the times differ by at most readingError, it returns Exactly(own).
func spanAround(own time.Time, times []time.Time) Span {
	s := Span{slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare)}
	if s.Latest.Sub(s.Earliest) <= readingError {
		return Exactly(own)
	}
	return s
}
