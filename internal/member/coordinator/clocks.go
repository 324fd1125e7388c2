package coordinator

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

const (
	// clocksEvery is how often the clocks are compared. Each second, gossip reads the clock of one other member.
	clocksEvery = time.Second
)

// TimeOfDay estimates the time from the clocks of all members. Every part of a member that acts at
// a time of day, such as an expiry or a timer, takes the time from here. The member makes the first
// estimate before it opens its store.
type TimeOfDay struct {
	node     *cluster.Node
	log      *slog.Logger
	estimate atomic.Pointer[clock.Estimate]
}

// NewTimeOfDay returns a TimeOfDay that has no estimate until Learn is called.
func NewTimeOfDay(node *cluster.Node, log *slog.Logger) *TimeOfDay {
	return &TimeOfDay{node: node, log: log}
}

// Now returns lower and upper bounds on the current time. Before Learn is called, the time is
// unknown.
func (t *TimeOfDay) Now() clock.Span {
	if e := t.estimate.Load(); e != nil {
		return e.Advanced(clock.Now())
	}
	return clock.Unknown(clock.Now())
}

// ForVnodes returns the current estimate of the cluster's time as a vnode.Clock.
func (t *TimeOfDay) ForVnodes() vnode.Clock {
	e := t.estimate.Load()
	return vnode.Clock{
		At:        e.At,
		Behind:    e.Latest.Sub(e.At.Round(0)),
		Doubt:     e.Latest.Sub(e.Earliest),
		IsUnknown: !e.Known(),
	}
}

// checked fails a read if it can't tell whether a value has expired, and otherwise returns r and
// err unchanged. The doubt arises when the value has expired by this member's clock, which may be
// wrong, and the cluster's time is unknown. A guess could return an expired value, or hide a live
// one that the client would then overwrite.
func (t *TimeOfDay) checked(r quorum.Result, err error) (quorum.Result, error) {
	if err != nil || t.estimate.Load().Known() {
		return r, err
	}
	now := t.Now()
	isInDoubt := func(o causal.Object) bool {
		return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool {
			return !s.Tombstone && s.Expired(now.Latest.UnixMilli())
		})
	}
	hasDoubt := func(page quorum.Parts) bool {
		return slices.ContainsFunc(page.Parts, func(p quorum.Part) bool { return isInDoubt(p.Object) })
	}
	if isInDoubt(r.Object) || hasDoubt(r.Parts) || slices.ContainsFunc(r.Ranges, hasDoubt) {
		return quorum.Result{}, replica.TimeUnknown("whether the value has expired")
	}
	return r, nil
}

// Learn makes the first estimate of the time, by comparing this member's clock with those of the other members.
func (t *TimeOfDay) Learn(ctx context.Context) {
	t.node.AskClocks(ctx)
	t.renew()
}

// renew estimates the cluster's time again. It reports whether the estimate has changed.
func (t *TimeOfDay) renew() bool {
	next, last := t.node.TimeOfDay(), t.estimate.Load()
	clock.Correct(correctionOf(next))
	if last != nil && isSame(last.Advanced(next.At), next.Span) {
		return false
	}
	t.estimate.Store(&next)
	return true
}

// isSame reports whether a and b are practically equal: they differ by far less than the
// millisecond precision of expiry times.
func isSame(a, b clock.Span) bool {
	return max(a.Earliest.Sub(b.Earliest).Abs(), a.Latest.Sub(b.Latest).Abs()) < time.Millisecond/10
}

// Watch compares this member's clock with those of the others until ctx ends, and calls changed()
// with each new estimate. It logs when the clocks begin to differ, and when they agree again.
func (t *TimeOfDay) Watch(ctx context.Context, changed func(vnode.Clock)) {
	warned := ""
	clock.Every(ctx, clocksEvery, func() {
		v := t.node.Clocks()
		if v.Clocks == 1 || !v.Agreed() || v.Differs() {
			t.node.AskClocks(ctx)
			v = t.node.Clocks()
		}
		if t.renew() {
			changed(t.ForVnodes())
		}
		switch warning := clockWarning(v); {
		case warning != "" && warned == "":
			event.ClocksDiffer.Report(t.log, "detail", warning)
			warned = warning
		case warning == "" && warned != "":
			event.ClocksAgree.Report(t.log)
			warned = ""
		}
	})
}

// correctionOf returns the offset that [clock.Wall] has to add to this machine's clock. It is 0
// unless the clock is known to be wrong.
func correctionOf(e clock.Estimate) time.Duration {
	own := e.At.Round(0)
	if own.Before(e.Earliest) || own.After(e.Latest) {
		return e.Latest.Sub(own)
	}
	return 0
}

// Warning describes what is wrong with the clocks at present. It is empty if nothing is.
func (t *TimeOfDay) Warning() string { return clockWarning(t.node.Clocks()) }

func clockWarning(v clock.Verdict) string {
	ahead, direction := v.Ahead.Round(time.Second), "ahead of"
	if ahead < 0 {
		ahead, direction = -ahead, "behind"
	}
	switch {
	case !v.Agreed():
		return fmt.Sprintf("the clocks of %d members don't agree, and nobody can tell which is right: set them. Until then values and locks may expire late, and timers may fire late", v.Clocks)
	case v.Differs():
		return fmt.Sprintf("this member's clock is %v %s those of the others: set it. Until then it goes by their time",
			ahead, direction)
	}
	return ""
}
