package client

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
)

// This file hides pauses of a member that are shorter than Config.AttemptAfter. A member is stalled
// if an answer is late, and the member has sent nothing since that request. New requests then go to
// another owner, and reads in flight are hedged. Any answer ends the stall. DESIGN.md has the reasons.

const (
	// An answer is late after lateFactor times the median latency, but not before lateAfterMin.
	// Schedulers cause shorter delays all the time.
	lateFactor   = 3
	lateAfterMin = 2 * time.Millisecond
	// medianSteps sets how fast a latencyMedian adapts: each request moves it by 1/medianSteps.
	medianSteps = 32
	// stallCheckSlack is how much later than necessary a read may check for a stall. The reads that
	// begin within this time share a timer.
	stallCheckSlack = 2 * time.Millisecond
)

// latencyMedian estimates the median of recent latencies. Goroutines may share it: a lost update does no harm.
type latencyMedian struct{ estimate atomic.Int64 }

func (m *latencyMedian) add(took time.Duration) {
	median := time.Duration(m.estimate.Load())
	switch {
	case median == 0:
		median = took
	case took > median:
		median += median / medianSteps
	default:
		median -= median / medianSteps
	}
	m.estimate.Store(int64(max(median, lateAfterMin/lateFactor)))
}

// lateAfter returns the time after which an answer is late, or 0 if no latency is known.
func (m *latencyMedian) lateAfter() time.Duration {
	return lateFactor * time.Duration(m.estimate.Load())
}

// median returns the median latency of requests like d's.
func (d *requestDriver) median() *latencyMedian {
	if d.head.write {
		return &d.typeState.writeLatency
	}
	return &d.typeState.readLatency
}

// eligibleOwners returns how many of the key's owners may take the request in place of a stalled
// one. Below 2, the request has to wait.
func (d *requestDriver) eligibleOwners() int {
	r := d.typeState.routing.Load()
	switch {
	case r == nil || !d.mayChooseOwner() || d.isOrderedByClock():
		return 0
	case d.head.write:
		return r.owners
	}
	return r.readers
}

// isStalled reports whether the member is stalled. A member that is suspected of being down is not:
// the few requests that it gets have to reach it, to find out whether it is back.
func (e *endpoint) isStalled(now time.Duration) bool {
	return e.health.lateBy(now) > 0 && e.health.until.Load() == 0 && !e.traffic.isReceiving()
}

// responsiveOwner returns the best ranked eligible owner that is neither stalled, suspected nor
// tried, or nil if there is none. It probes the owners that have been stalled for long.
func (d *requestDriver) responsiveOwner(v *ringView, now time.Duration) (best *endpoint) {
	owners := v.ownersOf(d.head.key)
	for _, e := range owners[:min(d.eligibleOwners(), len(owners))] {
		if e.isStalled(now) && e.health.lateBy(now) > d.c.config.AttemptAfter {
			e.probe() // the late answer may never come, and no request will find out whether the member is down
		}
		isResponsive := !e.isStalled(now) && e.health.until.Load() == 0 && !slices.Contains(d.tried, e)
		if isResponsive && (best == nil || e.rank < best.rank) {
			best = e
		}
	}
	return best
}

// avoidStalled returns e, or another owner if e is stalled.
func (d *requestDriver) avoidStalled(v *ringView, e *endpoint, now time.Duration) *endpoint {
	if !e.isStalled(now) {
		return e
	}
	other := d.responsiveOwner(v, now)
	if other == nil {
		return e
	}
	d.choice = ownerChoice{} // this request's latency says nothing about the preferred owner
	return other
}

// expectAnswer records when the request's answer from e will be late.
func (d *requestDriver) expectAnswer(e *endpoint, now time.Duration) {
	if after := d.median().lateAfter(); after > 0 && d.eligibleOwners() > 1 {
		e.health.expect(now + after)
	}
}

// awaitRead is awaitFirst for a read that several owners may answer. If the member stalls, it
// hedges the read and returns false.
func (d *requestDriver) awaitRead(ctx context.Context, lateAfter time.Duration) (attemptResult, bool) {
	e := d.first.endpoint
	now := d.first.began
	for now+lateAfter+stallCheckSlack < d.next() {
		r, ok := d.awaitReply(ctx, d.typeState.stallTimer.tick(d.c.ctx, now, lateAfter, stallCheckSlack))
		if ok || ctx.Err() != nil || d.c.ctx.Err() != nil {
			return r, ok
		}
		now = d.c.now()
		if e.isStalled(now) && d.hedgeEarly(ctx, now) {
			break
		}
		if len(d.replies) == 0 {
			d.expectAnswer(e, now) // the member may have answered other requests, and stall afterwards
		}
	}
	return attemptResult{}, false
}

// hedgeEarly sends the read to a responsive owner, if there is one and the budget allows it.
func (d *requestDriver) hedgeEarly(ctx context.Context, now time.Duration) bool {
	other := d.responsiveOwner(d.c.topology.current.Load(), now)
	if other == nil || !d.c.budget.spend(d.head.size) {
		return false
	}
	d.earlyHedge = other
	d.launch(ctx)
	return true
}
