package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/quorum/liveness"
)

// expire checks whether the op has waited long enough for the current member. If so, it marks that
// member as replaced, so that the next one is asked. It returns the time of the next check, or zero.
//
// Normally the next member is asked after ReadAfter. If concurrent attempts would interfere with
// each other, the failure detector decides when to stop waiting.
func (f *Forward) expire(now time.Time) time.Time {
	watcher, canWatch := f.view.peers.(liveness.OwnerWatcher)
	if !canWatch || !f.attemptsCompete() {
		return f.fan.expire(now)
	}
	i := slices.IndexFunc(f.fan.order, func(a fanoutTarget) bool { return a.state == outstanding && !a.replaced })
	if i < 0 || f.fan.idle() < 0 || f.wasTried() {
		return time.Time{}
	}
	awaited, every := &f.fan.order[i], liveness.CheckEvery(f.view.ReadAfter)
	if f.checkedAt.Before(awaited.since) {
		f.checkedAt = awaited.since
	}
	if due := f.checkedAt.Add(every); now.Before(due) {
		return due
	}
	f.checkedAt = now
	w := liveness.OwnerWait{
		For:       awaited.id,
		Since:     awaited.since,
		Deadline:  f.view.Deadline,
		ReadAfter: f.view.ReadAfter,
	}
	for _, owner := range f.view.Owners {
		w.Owners = append(w.Owners, owner.ID)
	}
	awaited.isLate = true
	awaited.replaced = !watcher.KeepsWaiting(now, w)
	return now.Add(every)
}

// attemptsCompete reports whether concurrent attempts of the write would interfere, so that it is
// better to wait for a slow owner. Two owners of a strict key would preempt each other's ballots.
// For other keys, a failed condition is inconclusive while another attempt is in flight.
func (f *Forward) attemptsCompete() bool {
	if f.view.Quorums.Linearizable {
		return true
	}
	return f.write.Once && f.write.HasCondition() && !f.write.HandedOver
}
