package coordinator

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// opDriver runs one quorum.Op: it carries out the op's effects, and passes the answers to the op,
// until the op has finished. The client may get its result long before that. Later answers still go
// to the op.
type opDriver struct {
	c    *Coordinator
	view quorum.View
	// traceparent is the trace context that is sent with a forwarded write. It is empty unless the request is traced.
	traceparent string
	appointment schedule.Appointment

	mu struct {
		sync.Mutex
		op quorum.Op // nil once it has finished
		// workspace is the pooled memory that holds op, or nil. It returns to the pool when op has
		// finished.
		workspace *quorum.Workspace
		// waiter is the waiting request. It is cleared once answered, so that a slow owner does not
		// keep the request in memory.
		waiter waiter
		// tick is when the op wants its next replica.Tick. wakeAt is when the schedule will call
		// Wake. Zero means never.
		tick, wakeAt time.Time
		timeline     *tracing.Timeline // nil once the op has finished
	}
}

// waiter is a client request that is waiting for the result of a quorum operation.
type waiter struct {
	ctx  context.Context
	kind metrics.Op
	key  replica.Key
	// done is called once, from any goroutine, and must not block. If ctx ends before the result is
	// known, the error says that the outcome is unknown, and the op goes on.
	done func(quorum.Result, error)
}

// contextError returns the error of a request whose context has ended before there was a result.
func (w *waiter) contextError() *replica.Error {
	message := "the deadline passed before enough owners answered"
	if !errors.Is(w.ctx.Err(), context.DeadlineExceeded) {
		message = "the request was cancelled before there was an answer"
	}
	return &replica.Error{
		Kind:         replica.KindUnknown,
		Message:      message + ": " + context.Cause(w.ctx).Error(),
		MaybeApplied: w.kind.IsWrite(),
	}
}

// cancelCheckEvery is how often a driver checks whether its caller has cancelled the context.
// Nearly all drivers end before the first check, so polling is much cheaper than watching each
// context. Polling does not delay timeouts, because the op tracks the deadline itself.
const cancelCheckEvery = 20 * time.Millisecond

// workspaces pools the reusable memory in which ops are built. A workspace in the pool is cleared,
// and no driver uses it.
var workspaces = sync.Pool{New: func() any { return new(quorum.Workspace) }}

// launch starts a driver that runs op, and gives the result to the waiting request w. v must be the
// view that op was built with.
func (c *Coordinator) launch(op quorum.Op, v quorum.View, w waiter) *opDriver {
	return c.launchIn(nil, op, v, w)
}

// launchIn is like launch, for an op that was built in the pooled memory ws. When the op has finished,
// the driver returns ws to the pool.
func (c *Coordinator) launchIn(ws *quorum.Workspace, op quorum.Op, v quorum.View, w waiter) *opDriver {
	return c.launchWith(c.beginTimeline(clock.Now(), &w, v.Partition), ws, op, v, w)
}

// launchWith is like launchIn, but continues the existing trace timeline l.
func (c *Coordinator) launchWith(
	l *tracing.Timeline, ws *quorum.Workspace, op quorum.Op, v quorum.View, w waiter,
) *opDriver {
	d := &opDriver{c: c, view: v, traceparent: l.Traceparent()}
	d.mu.op = op
	d.mu.workspace = ws
	d.mu.waiter = w
	d.mu.timeline = l
	d.step(replica.Begin{}, replica.Spent{})
	return d
}

// beginTimeline returns a new trace timeline for the request w, or nil if the tracer does not need one.
func (c *Coordinator) beginTimeline(began time.Time, w *waiter, p ring.PartitionID) *tracing.Timeline {
	arrival := request.ArrivalOf(w.ctx)
	return c.tracer.Begin(began, tracing.Request{
		Op: w.kind.String(), Key: w.key, Partition: p, Arrived: arrival.Time, Traceparent: arrival.Traceparent,
	})
}

// step passes the event e to the quorum operation, and carries out the resulting effects. If e is
// an answer, the last parameter breaks down the time that the answering member spent on it.
func (d *opDriver) step(e replica.Event, spent replica.Spent) {
	d.mu.Lock()
	if d.mu.op == nil {
		d.mu.Unlock()
		return
	}
	now := clock.Now()
	fx := d.mu.op.Step(now, e)
	d.recordLocked(now, e, spent, &fx)
	w := d.takeWaiterLocked(fx.Result != nil)
	// Copy the effects, because they may point into the op's pooled memory (its workspace). Once the
	// lock is released, another goroutine may finish the op and return that memory to the pool.
	sends := append(make([]replica.Send, 0, usualSends), fx.Sends...)
	var result *quorum.Result
	if fx.Result != nil {
		result = new(*fx.Result)
	}
	if fx.Finished {
		d.finishLocked()
	} else {
		if !fx.Tick.IsZero() {
			d.mu.tick = fx.Tick
		}
		d.scheduleLocked(now)
	}
	d.mu.Unlock()

	d.answer(w, result)
	if fx.Hedged {
		d.c.hedges.take(1)
		d.c.metrics.HedgedReads.Inc()
	}
	if !fx.Overdue.IsZero() {
		d.c.latency.overdue(now, fx.Overdue)
	}
	if fx.Repairs > 0 {
		d.c.metrics.ReadRepairs.Add(int64(fx.Repairs))
	}
	for _, s := range sends {
		d.send(s, cmp.Or(fx.Epoch, d.view.Epoch), cmp.Or(fx.Deadline, d.view.Deadline))
	}
}

// usualSends is how many messages one step can send without an allocation.
const usualSends = 4

// finishLocked cleans up after the op has finished: it unschedules the driver, and returns the workspace to the pool.
func (d *opDriver) finishLocked() {
	d.c.schedule.Remove(&d.appointment)
	if ws := d.mu.workspace; ws != nil {
		ws.Clear()
		workspaces.Put(ws)
	}
	d.mu.op = nil
	d.mu.workspace = nil
}

// recordLocked adds a step to the timeline of the request's trace.
func (d *opDriver) recordLocked(now time.Time, e replica.Event, spent replica.Spent, fx *quorum.Effects) {
	l := d.mu.timeline
	l.Heard(now, e, spent)
	if _, lost := e.(replica.Lost); lost {
		d.c.metrics.MessagesLost.Inc()
	}
	if fx.Result != nil {
		l.Decided(now, fx.Result.Err)
	}
	for _, s := range fx.Sends {
		l.Sent(now, s)
	}
	if fx.Finished {
		l.End(now)
		d.mu.timeline = nil
	}
}

// takeWaiterLocked removes and returns the waiter if there is a result, or if the waiter's context
// has ended. Otherwise it returns the zero waiter.
func (d *opDriver) takeWaiterLocked(hasResult bool) (w waiter) {
	if d.mu.waiter.done != nil && (hasResult || d.mu.waiter.ctx.Err() != nil) {
		w = d.mu.waiter
		d.mu.waiter = waiter{}
	}
	return w
}

// answer passes the result r to the waiting request w. It does nothing if w is the zero value. r is
// nil if the request's context ended before there was a result.
func (d *opDriver) answer(w waiter, r *quorum.Result) {
	switch {
	case w.done == nil:
	case w.ctx.Err() != nil:
		w.done(quorum.Result{}, w.contextError())
	case r.Err != nil:
		failed := *r
		failed.Err = d.c.withAdvice(r.Err, d.view)
		w.done(failed, failed.Err)
	case w.kind == metrics.Get:
		d.c.endGet(w, &d.view, r)
	default:
		w.done(*r, nil)
	}
}

// scheduleLocked schedules the driver's next wake-up, in time for the op's next tick and for the
// next check of the request's context. If the driver is already scheduled for an earlier time, that
// time stays. So most drivers enter the schedule only once.
func (d *opDriver) scheduleLocked(now time.Time) {
	at := d.mu.tick
	w := &d.mu.waiter
	isCancellable := w.done != nil && w.ctx.Done() != nil
	if isCancellable && (at.IsZero() || at.Sub(now) > cancelCheckEvery) {
		at = now.Add(cancelCheckEvery)
	}
	if !at.IsZero() && (d.mu.wakeAt.IsZero() || at.Before(d.mu.wakeAt)) {
		d.mu.wakeAt = at
		d.c.schedule.Set(&d.appointment, d, now, at)
	}
}

// Wake implements schedule.Sleeper. It passes a replica.Tick to the op if one is due. If the
// request's context has ended, Wake tells the request that its outcome is unknown.
func (d *opDriver) Wake() {
	d.mu.Lock()
	now := clock.Now()
	d.mu.wakeAt = time.Time{}
	isDue := !d.mu.tick.IsZero() && !now.Before(d.mu.tick)
	w := d.takeWaiterLocked(false)
	if isDue {
		d.mu.tick = time.Time{}
	} else if d.mu.op != nil {
		d.scheduleLocked(now)
	}
	d.mu.Unlock()

	d.answer(w, nil)
	if isDue {
		d.step(replica.Tick{MayHedge: d.c.hedges.has()}, replica.Spent{})
	}
}

// send sends one message of the op. The answer, or the failure to get one, is passed to d.step.
// That may happen in another goroutine, or before send returns.
func (d *opDriver) send(s replica.Send, epoch ring.Epoch, deadline time.Time) {
	env := replica.Envelope{
		From: d.c.self, To: s.To, Epoch: epoch, Partition: d.view.Partition, Fallback: s.Fallback,
		Deadline: deadline, Message: s.Message,
	}
	if s.Partition != nil {
		env.Partition = *s.Partition
	}
	switch s.Message.(type) {
	case replica.Forward, replica.Transact:
		d.c.metrics.Forwarded.Inc()
		env.Trace = d.traceparent
	}
	if s.Fallback {
		d.c.metrics.FallbackMessages.Inc()
	}
	d.c.askFor(d, env, s.Seq)
}
