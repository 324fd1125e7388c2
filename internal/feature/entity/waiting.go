package entity

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/reading"
)

const (
	// waitingKey is the key of the set in a service's timer index that lists the senders of waiting
	// messages. Its entries have waitingDue in place of a time. Both are part of the storage format.
	waitingKey = "waiting"
	waitingDue = -1
	// sweepStep is how many entries of that set a member reads in each pollEvery.
	sweepStep = 1000
)

// armWaiting is entity.arm for the set of waiting senders.
func (e *entity) armWaiting(ctx context.Context, next *entityRecord) error {
	next.Waiting = e.record.Waiting
	switch {
	case !next.Outbox.HasWaiting():
		next.Waiting = wakeUpEntry{}
	case next.Waiting == wakeUpEntry{} && e.runner.timers != nil:
		next.Waiting = e.runner.host.newWakeUp(waitingDue)
		err := e.runner.timers.add(ctx, e.Key, next.Waiting, true)
		return errorOf(err, "adding the entity to the timer index", false)
	}
	return nil
}

// keepSweeping repeats sweep until ctx ends.
func (d *deliverer) keepSweeping(ctx context.Context) {
	var failures failureTracker
	for clock.Sleep(ctx, pollEvery) {
		if failures.record(ctx, d.r, d.sweep(ctx)) {
			d.r.problems.add(reading.MessagesLate, "", "the timer index can't be read")
		}
	}
}

// sweep wakes the waiting senders that run at this member, and have no delivery in its memory: after a
// restart, a failover, or at a limit. It has the same pace for any backlog.
func (d *deliverer) sweep(ctx context.Context) error {
	t := d.r.timers
	var waking errgroup.Group
	waking.SetLimit(checkingMax)
	defer func() { _ = waking.Wait() }()
	read := 0
	for element, err := range t.set(waitingKey).All(ctx) {
		if err != nil || t.isSuspended() {
			return err
		}
		_, key, ok := parseElement(element)
		if ok && !d.pending.hasSender(key) && d.r.host.router.RunsHere(d.r.def.Name, key) {
			waking.Go(func() error {
				if err := t.wake(ctx, key, element); err != nil && ctx.Err() == nil {
					t.reportFailure(key, err)
					d.r.problems.add(reading.MessagesLate, key, "the sender can't be woken up")
				}
				return nil
			})
		}
		read++
		if read%sweepStep == 0 && !clock.Sleep(ctx, pollEvery) {
			break
		}
	}
	return nil
}
