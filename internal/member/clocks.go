package member

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

const (
	// clocksEvery is how often the clocks are compared. Gossip reads the clock of one member a second.
	clocksEvery = time.Second
	// gossipedClockWithin is how long a starting member waits for the time from members that tell it only by gossip.
	gossipedClockWithin = 5 * time.Second
)

// timeOfDay is the part of a member that estimates the time. Everything in the member that expires, deletes or fires by
// the time of day takes it from here. The first estimate is made before the store is opened.
type timeOfDay struct {
	*foundation
	tellVnodes func(vnode.Clock)
	estimate   atomic.Pointer[clock.Estimate]
}

func (t *timeOfDay) now() clock.Span { return t.estimate.Load().Advanced(clock.Now()) }

// forVnodes returns the estimate in the form that vnodes take.
func (t *timeOfDay) forVnodes() vnode.Clock {
	e := t.estimate.Load()
	return vnode.Clock{At: e.At, Behind: e.Latest.Sub(e.At.Round(0)), Doubt: e.Latest.Sub(e.Earliest)}
}

// checked returns the outcome of a read. It fails the read if the time is not known, and a value has expired by this
// member's clock. To show that value may be as wrong as to hide it, and a client that was not shown it would write over it.
func (t *timeOfDay) checked(r quorum.Result, err error) (quorum.Result, error) {
	if err != nil || t.estimate.Load().Known() {
		return r, err
	}
	now := t.now()
	isInDoubt := func(o causal.Object) bool {
		return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return !s.Tombstone && s.Expired(now.Latest.UnixMilli()) })
	}
	hasDoubt := func(page quorum.Parts) bool {
		return slices.ContainsFunc(page.Parts, func(p quorum.Part) bool { return isInDoubt(p.Object) })
	}
	if isInDoubt(r.Object) || hasDoubt(r.Parts) || slices.ContainsFunc(r.Ranges, hasDoubt) {
		return quorum.Result{}, replica.TimeUnknown("whether the value has expired")
	}
	return r, nil
}

// TimeOfDay returns what the member knows of the time. Package api asks for it.
func (m *Member) TimeOfDay() clock.Span {
	if m.time.estimate.Load() == nil { // the member is starting, and refuses requests
		return clock.Unknown(clock.Now())
	}
	return m.time.now()
}

// learn compares the clocks for the first time.
func (t *timeOfDay) learn(ctx context.Context) {
	awaitsGossip := t.node.AskClocks(ctx)
	ctx, cancel := context.WithTimeout(ctx, gossipedClockWithin)
	defer cancel()
	for awaitsGossip && t.node.Clocks().Clocks == 1 && clock.Sleep(ctx, clocksEvery/10) {
	}
	t.renew()
}

// renew makes a new estimate. It wakes the vnodes only if they have to know.
func (t *timeOfDay) renew() {
	next, last := t.node.TimeOfDay(), t.estimate.Load()
	clock.Correct(correctionOf(next))
	if last != nil && isSame(last.Advanced(next.At), next.Span) {
		return
	}
	t.estimate.Store(&next)
	t.tellVnodes(t.forVnodes())
}

// isSame reports whether two spans differ by much less than a millisecond, which is the precision of an expiry.
func isSame(a, b clock.Span) bool {
	return max(a.Earliest.Sub(b.Earliest).Abs(), a.Latest.Sub(b.Latest).Abs()) < time.Millisecond/10
}

// watch compares this member's clock with those of the others, until the member stops. It logs when a difference
// begins and when it ends.
func (t *timeOfDay) watch() {
	warned := ""
	clock.Every(t.ctx, clocksEvery, func() {
		v := t.node.Clocks()
		if v.Clocks == 1 || !v.Agreed() || v.Differs() {
			t.node.AskClocks(t.ctx)
			v = t.node.Clocks()
		}
		t.renew()
		switch warning := clockWarning(v); {
		case warning != "" && warned == "":
			event.ClocksDiffer.Report(t.config.Logger, "detail", warning)
			warned = warning
		case warning == "" && warned != "":
			event.ClocksAgree.Report(t.config.Logger)
			warned = ""
		}
	})
}

// correctionOf returns what [clock.Wall] has to add to this machine's clock. It is 0 unless the clock is known to be wrong.
func correctionOf(e clock.Estimate) time.Duration {
	own := e.At.Round(0)
	if own.Before(e.Earliest) || own.After(e.Latest) {
		return e.Latest.Sub(own)
	}
	return 0
}

// clockWarning describes what is wrong with the clocks. It is empty if nothing is.
func clockWarning(v clock.Verdict) string {
	ahead, direction := v.Ahead.Round(time.Second), "ahead of"
	if ahead < 0 {
		ahead, direction = -ahead, "behind"
	}
	switch {
	case !v.Agreed():
		return fmt.Sprintf("the clocks of %d members don't agree, and nobody can tell which is right: set them. Until then values and locks may expire late, and timers may fire late", v.Clocks)
	case v.Differs():
		return fmt.Sprintf("this member's clock is %v %s those of the others: set it. Until then it goes by their time", ahead, direction)
	}
	return ""
}
