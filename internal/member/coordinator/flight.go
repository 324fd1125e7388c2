package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// flight runs one quorum.Op: it carries out the op's effects, and passes the answers to the op, until the op
// has finished. The client may get its result long before that. Later answers still go to the op.
type flight struct {
	c    *Coordinator
	view quorum.View
	// traceparent goes with a forwarded write. It is empty unless the request is traced.
	traceparent string
	appointment appointment

	mu struct {
		sync.Mutex
		op quorum.Op // nil once it has finished
		// workspace, if not nil, has the memory of op. Another flight gets it when op has finished.
		workspace *quorum.Workspace
		// waiter is zero once it was answered, so that a slow owner does not keep the request in memory.
		waiter waiter
		// tick is when the op wants a replica.Tick, and wakeAt is when the schedule calls wake. Zero is never.
		tick, wakeAt time.Time
		timeline     *tracing.Timeline // nil once the op has finished
	}
}

// waiter is the request that waits for the result of a flight.
type waiter struct {
	ctx  context.Context
	kind metrics.Op
	key  replica.Key
	// done is called once, from any goroutine, and must not block. If ctx ends before the result is known, the error
	// says that the outcome is unknown, and the op goes on.
	done func(quorum.Result, error)
}

// leftWithin is how often a flight looks whether its waiter's context has ended. Nearly all flights are over before the
// first look, which makes looking much cheaper than a watcher for each. A context's deadline does not depend on it,
// because the op has that deadline too.
const leftWithin = 20 * time.Millisecond

// workspaces has the workspaces that no flight uses. They are cleared.
var workspaces = sync.Pool{New: func() any { return new(quorum.Workspace) }}

// launch begins op, which was made with v for the request w.
func (c *Coordinator) launch(op quorum.Op, v quorum.View, w waiter) *flight {
	return c.launchIn(nil, op, v, w)
}

// launchIn is launch for an op that was made in ws. The flight adds ws to workspaces when the op has finished.
func (c *Coordinator) launchIn(ws *quorum.Workspace, op quorum.Op, v quorum.View, w waiter) *flight {
	f := &flight{c: c, view: v}
	f.mu.op, f.mu.workspace, f.mu.waiter = op, ws, w
	arrival := api.ArrivalOf(w.ctx)
	f.mu.timeline = c.tracer.Begin(clock.Now(), tracing.Request{
		Op: w.kind.String(), Key: w.key, Partition: v.Partition, Arrived: arrival.Time, Traceparent: arrival.Traceparent,
	})
	f.traceparent = f.mu.timeline.Traceparent()
	f.step(replica.Begin{}, replica.Spent{})
	return f
}

// step passes an event to the op. If the event is an answer, spent says where its time went.
func (f *flight) step(e replica.Event, spent replica.Spent) {
	f.mu.Lock()
	if f.mu.op == nil {
		f.mu.Unlock()
		return
	}
	now := clock.Now()
	fx := f.mu.op.Step(now, e)
	f.recordLocked(now, e, spent, &fx)
	w := f.takeWaiterLocked(fx.Result != nil)
	// The effects may lie in the workspace, which another step can give away as soon as the lock is released.
	sends := append(make([]replica.Send, 0, usualSends), fx.Sends...)
	var result *quorum.Result
	if fx.Result != nil {
		result = new(*fx.Result)
	}
	if fx.Finished {
		f.finishLocked()
	} else {
		if !fx.Tick.IsZero() {
			f.mu.tick = fx.Tick
		}
		f.scheduleLocked(now)
	}
	f.mu.Unlock()

	f.answer(w, result)
	if fx.Hedged {
		f.c.hedges.take()
		f.c.metrics.HedgedReads.Inc()
	}
	if !fx.Overdue.IsZero() {
		f.c.latency.overdue(now, fx.Overdue)
	}
	if fx.Repairs > 0 {
		f.c.metrics.ReadRepairs.Add(int64(fx.Repairs))
	}
	for _, s := range sends {
		f.send(s)
	}
}

// usualSends is how many messages of one step need no allocation.
const usualSends = 4

// finishLocked lets go of an op that has finished.
func (f *flight) finishLocked() {
	f.c.schedule.remove(f)
	if ws := f.mu.workspace; ws != nil {
		ws.Clear()
		workspaces.Put(ws)
	}
	f.mu.op, f.mu.workspace = nil, nil
}

// recordLocked adds a step to the timeline.
func (f *flight) recordLocked(now time.Time, e replica.Event, spent replica.Spent, fx *quorum.Effects) {
	l := f.mu.timeline
	l.Heard(now, e, spent)
	if _, lost := e.(replica.Lost); lost {
		f.c.metrics.MessagesLost.Inc()
	}
	if fx.Result != nil {
		l.Decided(now, fx.Result.Err)
	}
	for _, s := range fx.Sends {
		l.Sent(now, s)
	}
	if fx.Finished {
		l.End(now)
		f.mu.timeline = nil
	}
}

// takeWaiterLocked returns the waiter if it is to be answered now, because there is a result or because it has left.
// Otherwise it returns the zero waiter.
func (f *flight) takeWaiterLocked(hasResult bool) (w waiter) {
	if f.mu.waiter.done != nil && (hasResult || f.mu.waiter.ctx.Err() != nil) {
		w, f.mu.waiter = f.mu.waiter, waiter{}
	}
	return w
}

// answer answers what takeWaiterLocked has returned. The result is nil if the waiter has left before it was known.
func (f *flight) answer(w waiter, r *quorum.Result) {
	switch {
	case w.done == nil:
	case w.ctx.Err() != nil:
		w.done(quorum.Result{}, &replica.Error{
			Kind: replica.KindUnknown, Message: "the caller left before there was an answer: " + context.Cause(w.ctx).Error(),
			MaybeApplied: w.kind.IsWrite(),
		})
	case r.Err != nil:
		failed := *r
		failed.Err = f.c.withAdvice(r.Err, f.view)
		w.done(failed, failed.Err)
	case w.kind == metrics.Get:
		f.c.endGet(w, &f.view, r)
	default:
		w.done(*r, nil)
	}
}

// scheduleLocked makes sure that the flight is woken for its tick, and to look at its waiter. It leaves an earlier time as
// it is, so most flights enter the schedule once.
func (f *flight) scheduleLocked(now time.Time) {
	at := f.mu.tick
	if w := &f.mu.waiter; w.done != nil && w.ctx.Done() != nil && (at.IsZero() || at.Sub(now) > leftWithin) {
		at = now.Add(leftWithin)
	}
	if !at.IsZero() && (f.mu.wakeAt.IsZero() || at.Before(f.mu.wakeAt)) {
		f.mu.wakeAt = at
		f.c.schedule.set(f, now, at)
	}
}

// wake passes a Tick to the op if one is due, and answers a waiter that has left.
func (f *flight) wake() {
	f.mu.Lock()
	now := clock.Now()
	f.mu.wakeAt = time.Time{}
	isDue := !f.mu.tick.IsZero() && !now.Before(f.mu.tick)
	w := f.takeWaiterLocked(false)
	if isDue {
		f.mu.tick = time.Time{}
	} else if f.mu.op != nil {
		f.scheduleLocked(now)
	}
	f.mu.Unlock()

	f.answer(w, nil)
	if isDue {
		f.step(replica.Tick{MayHedge: f.c.hedges.has()}, replica.Spent{})
	}
}

// send sends one message. Its outcome becomes an event for step, which may be called from another goroutine
// or before send returns.
func (f *flight) send(s replica.Send) {
	env := replica.Envelope{
		From: f.c.self, To: s.To, Epoch: f.view.Epoch, Partition: f.view.Partition, Fallback: s.Fallback,
		Deadline: f.view.Deadline, Message: s.Message,
	}
	if _, ok := s.Message.(replica.Forward); ok {
		f.c.metrics.Forwarded.Inc()
		env.Trace = f.traceparent
	}
	if s.Fallback {
		f.c.metrics.FallbackMessages.Inc()
	}
	f.c.askFor(f, env, s.Seq)
}
