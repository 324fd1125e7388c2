package entity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/base/idreuse"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

// resultBytesMax bounds the result of a handler. It stays well below the 32 MiB that clients accept.
const resultBytesMax = 16 << 20

// blockingAfter is how long a handler has to run to explain why messages to its entity are late.
const blockingAfter = yieldAfter / 2

// storedState is an entity's in-memory copy of its stored record.
type storedState struct {
	// record is the entity's record as last read or written. An InMemory entity uses only its log of
	// exactly-once calls, and a Merging entity leaves it empty.
	record entityRecord
	// context is the causal context from the last read or write of a Strict entity's key.
	context client.Context
	// isStored is true if the key had a value then.
	isStored bool
	// isIndexed is true if the timer index is known to have an entry for record.Wake, the entity's next
	// wake-up time.
	isIndexed bool
	// readAt is when a Merging entity last read its stored state.
	readAt time.Time
}

// errNotBegun is the error of a call that was given up before it began.
var errNotBegun = replica.Errorf(replica.KindUnavailable,
	"the call has not begun: it waited in the queue too long, or the member is stopping")

// runCall runs the call t by invoking the function do with t's deadline. If the deadline has
// already passed, it returns errNotBegun.
func (r *serviceRunner) runCall(
	t *queuedCall, do func(context.Context) (replica.CallAnswer, error),
) (replica.CallAnswer, error) {
	ctx, cancel := r.contextUntil(t.deadline)
	defer cancel()
	if ctx.Err() != nil {
		return replica.CallAnswer{}, errNotBegun
	}
	if t.isBackground() {
		ctx = exempt.From(ctx, exempt.RequestRate) // see serviceRunner.awaitTurn
	}
	ctx, end := r.host.tracer.BeginCall(ctx, t.traceparent, r.def.Name, t.Method)
	var answer replica.CallAnswer
	err := r.ensureTypes(ctx)
	if err == nil {
		answer, err = do(ctx)
	}
	if t.AtMostOnce && t.hasRun && err != nil {
		if kind := replica.KindOf(err); kind == replica.KindUnavailable || kind == replica.KindOverloaded {
			err = errAborted(err) // otherwise the client would retry an at-most-once call
		}
	}
	if err != nil && replica.KindOf(err) == replica.KindInternal {
		r.problems.add(reading.EntityFailing, t.Key, t.Method+" panics, or its state or result is unusable")
	}
	if err != nil && t.isTooSlow && t.IsResendable() {
		final := *replica.AsError(err)
		final.Lasting = true // otherwise the client would start the slow handler again
		err = &final
	}
	end(answer.Failed, err)
	return answer, err
}

// contextUntil returns a context that ends at a caller's deadline, or after Limits.Timeout.
func (r *serviceRunner) contextUntil(deadline time.Time) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.host.ctx, min(time.Until(deadline), r.def.Limits.Timeout))
}

// execute runs one call. After an error, the entity's state in memory may differ from the stored
// one, so the next call loads it again.
func (e *entity) execute(ctx context.Context, t *queuedCall) (answer replica.CallAnswer, err error) {
	switch e.runner.def.Kind {
	case InMemory:
		return e.executeInMemory(ctx, t)
	case Merging:
		answer, err = e.executeMerging(ctx, t)
	case Strict:
		answer, err = e.executeStrict(ctx, t)
	}
	if err != nil {
		e.forget()
	}
	return answer, err
}

// errAborted returns the error of an at-most-once call whose handler has run, and whose changes
// were certainly not stored.
func errAborted(cause error) error {
	return replica.Errorf(replica.KindAborted,
		"%v; the call is at most once, so it is not repeated, and its changes are discarded", cause)
}

// forget drops everything that the entity has in memory.
func (e *entity) forget() {
	e.typed = nil
	e.state = nil
	e.storedState = storedState{}
}

// runMethod runs the handler of the call t. The handler sees the given timers as the entity's
// current ones.
func (e *entity) runMethod(ctx context.Context, t *queuedCall, timers map[string]int64) (replica.CallAnswer, error) {
	if answer, ok := e.runner.recent.find(t); ok {
		e.resetHandle(timers)
		return answer, nil
	}
	t.hasRun = true
	e.Caller = e.runner.callerOf(t)
	answer, err := e.runHandler(ctx, t.Method, timers, func(ctx context.Context) ([]byte, error) {
		return e.runner.def.Methods[t.Method](idreuse.Watch(ctx, t.Request), e.typed, t.Body)
	})
	e.Caller = Caller{}
	t.isTooSlow = errors.Is(ctx.Err(), context.DeadlineExceeded)
	if o := e.takePublished(); err == nil && !answer.Failed {
		t.published = o
	}
	return answer, err
}

// runHandler runs a handler of the entity. Afterwards, the Handle holds the timers, messages and
// deletion that the handler requested.
func (e *entity) runHandler(
	ctx context.Context, name string, timers map[string]int64, handler func(context.Context) ([]byte, error),
) (replica.CallAnswer, error) {
	e.resetHandle(timers)
	// The handler may wait for a call of another entity, so its own call does not count meanwhile.
	e.runner.limiter.leave()
	defer e.runner.limiter.enter()
	began := clock.Now()
	answer, err := e.runner.runHandler(context.WithValue(ctx, handleKey{}, &e.Handle), name,
		func(ctx context.Context) ([]byte, error) {
			result, failure := handler(ctx)
			return result, cmp.Or(failure, e.unsent)
		})
	if time.Since(began) >= blockingAfter {
		e.blockedUntil = clock.Now()
	}
	return answer, err
}

// resetHandle discards what the previous handler has requested.
func (e *entity) resetHandle(timers map[string]int64) {
	e.timers = maps.Clone(timers)
	e.isDeleted = false
	e.published = publications{}
	e.sent = nil
	e.unsent = nil
}

// handleKey is the key of the entity's *Handle in the context of a handler.
type handleKey struct{}

// IsInHandler reports whether ctx belongs to the handler of an entity.
func IsInHandler(ctx context.Context) bool { return ctx.Value(handleKey{}) != nil }

// CallsItself reports whether ctx belongs to a handler of the entity that is being called. Such a
// call would deadlock, because an entity handles one call at a time.
func CallsItself(ctx context.Context, c *client.Client, service, key string) bool {
	h, ok := ctx.Value(handleKey{}).(*Handle)
	return ok && h.Key == key && h.runner.def.Name == service && h.Client() == c
}

// runHandler runs user code. An error of the handler becomes an answer with Failed set. runHandler
// itself returns an error if the handler panics or times out, or if its argument or result is
// invalid.
func (r *serviceRunner) runHandler(
	ctx context.Context, name string, handler func(context.Context) ([]byte, error),
) (none replica.CallAnswer, _ error) {
	// Run the handler in its own goroutine, because it may call runtime.Goexit, as testing.T.Fatal
	// does.
	var answer replica.CallAnswer
	var err error
	hasReturned, ended := false, make(chan struct{})
	r.host.workers.Do(func() {
		defer close(ended)
		err = r.recovering(name, func() (err error) {
			result, failure := handler(ctx)
			answer, err = r.answerOf(name, result, failure) // inside r.recovering, since failure.Error may panic too
			return err
		})
		hasReturned = true
	})
	r.awaitHandler(ctx, name, ended)
	if !hasReturned && !isAborted(ctx) {
		err = r.reportPanic(name, "runtime.Goexit")
	}
	switch {
	case err != nil:
		return none, err
	case ctx.Err() != nil:
		return none, &replica.Error{
			Kind: replica.KindUnknown, MaybeApplied: true,
			Message: fmt.Sprintf("%s of service %q has not returned in time, or its member is stopping",
				name, r.def.Name),
		}
	}
	return answer, nil
}

// answerOf converts a handler's result and error into the answer for the caller.
func (r *serviceRunner) answerOf(name string, result []byte, failure error) (none replica.CallAnswer, _ error) {
	if bad, ok := failure.(BadArgumentError); ok {
		return none, replica.Invalid("body", "is not a valid argument for %s of service %q: %v", name, r.def.Name, bad)
	}
	if unread, ok := errors.AsType[partitionReadError](failure); ok {
		return none, errorOf(unread.error, "the partition can't be read", false)
	}
	switch {
	case len(result) > resultBytesMax:
		return none, permanentErrorf("the result of %s has %d bytes, above the limit of %d",
			name, len(result), resultBytesMax)
	case failure == nil:
		return replica.CallAnswer{Body: result}, nil
	}
	const textBytesMax = 4 << 10
	text := failure.Error()
	answer := replica.CallAnswer{Failed: true, Body: []byte(text[:min(len(text), textBytesMax)])}
	if own, ok := errors.AsType[*client.CallError](failure); ok {
		answer.Code = own.Code[:min(len(own.Code), textBytesMax)]
	}
	return answer, nil
}

// recovering runs the given user code. It recovers from a panic, logs it, and returns it as an
// error.
func (r *serviceRunner) recovering(name string, do func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = r.reportPanic(name, value)
		}
	}()
	return do()
}

// reportPanic reports a panic, and returns the error for the caller. The caller is not told the
// panic's value, which may contain an entity's data.
func (r *serviceRunner) reportPanic(name string, value any) error {
	r.metrics.Panics.Inc()
	event.ServicePanicked.Report(r.host.log, "service", r.def.Name, "in", name, "panic",
		fmt.Sprint(value), "stack", string(debug.Stack()))
	return permanentErrorf("%s of service %q has panicked: see the member's log", name, r.def.Name)
}

// earliest returns the lower bound of the cluster's time, in Unix milliseconds. It decides when
// timers fire and when exactly-once calls are forgotten.
func (h *Host) earliest() int64 { return h.time().Earliest.UnixMilli() }

// latest returns the upper bound of the cluster's time, in Unix milliseconds. The age of an
// exactly-once call is measured against this bound, so that a retry is rejected as soon as its
// stored answer may have expired.
func (h *Host) latest() int64 { return h.time().Latest.UnixMilli() }
