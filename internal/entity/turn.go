package entity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/internal/event"
	"github.com/ringd/ringd/replica"
)

// resultBytesMax bounds the result of a handler. It leaves room in the 32 MiB that clients accept.
const resultBytesMax = 16 << 20

// loaded is what an entity knows of its stored state.
type loaded struct {
	// record is what is stored. An InMemory entity has only its exactly-once calls there, and a Merging one nothing.
	record record
	// context is that of the last read or write of a Strict entity's key.
	context client.Context
	// readAt is when a Merging entity has read its state.
	readAt time.Time
}

// runTurn calls do with the context of a turn, unless the turn's time is over already.
func (r *runner) runTurn(t *turn, do func(context.Context) (replica.CallAnswer, error)) (replica.CallAnswer, error) {
	ctx, cancelForCaller := context.WithDeadline(r.host.ctx, t.deadline)
	defer cancelForCaller()
	if ctx.Err() != nil {
		return replica.CallAnswer{}, replica.Errorf(replica.KindUnavailable, "the call has not begun: it has waited too long, or the member is stopping")
	}
	ctx, cancel := context.WithTimeout(ctx, r.def.Limits.Timeout)
	defer cancel()
	ctx, end := r.host.tracer.BeginCall(ctx, t.traceparent, r.def.Name, t.Method)
	var answer replica.CallAnswer
	err := r.ensureTypes(ctx)
	if err == nil {
		answer, err = do(ctx)
	}
	end(answer.Failed, err)
	return answer, err
}

// take carries out one turn. After an error, the entity's state in memory may differ from the stored one, so the next
// turn loads it again.
func (e *entity) take(ctx context.Context, t *turn) (answer replica.CallAnswer, err error) {
	switch e.runner.def.Kind {
	case InMemory:
		return e.takeInMemory(ctx, t)
	case Merging:
		answer, err = e.takeMerging(ctx, t)
	case Strict:
		answer, err = e.takeStrict(ctx, t)
	}
	if err != nil {
		e.forget()
	}
	return answer, err
}

// forget drops everything that the entity has in memory.
func (e *entity) forget() { e.typed, e.state, e.loaded = nil, nil, loaded{} }

// runMethod runs the method that t names.
func (e *entity) runMethod(ctx context.Context, t *turn) (replica.CallAnswer, error) {
	return e.runHandler(ctx, t.Method, func() ([]byte, error) { return e.runner.def.Methods[t.Method](ctx, e.typed, t.Body) })
}

// runHandler runs a handler of the entity. Afterwards, the Handle has what the handler has done to it.
func (e *entity) runHandler(ctx context.Context, name string, handler func() ([]byte, error)) (replica.CallAnswer, error) {
	e.timers, e.isDeleted = maps.Clone(e.record.Timers), false
	return e.runner.runHandler(ctx, name, handler)
}

// runHandler runs code of the program. An error of the handler becomes an answer with Failed set. It returns an error if
// the handler has no outcome that may count: it has panicked or taken too long, or its argument or result is unusable.
func (r *runner) runHandler(ctx context.Context, name string, handler func() ([]byte, error)) (replica.CallAnswer, error) {
	var result []byte
	err := r.recovering(name, func() (err error) {
		result, err = handler()
		return err
	})
	if p, ok := err.(panicked); ok { // a handler's own error may wrap the panic of an entity that it has visited
		return replica.CallAnswer{}, p.error
	}
	if bad, ok := err.(BadArgument); ok {
		return replica.CallAnswer{}, replica.Invalid("body", "is no argument for %s of service %q: %v", name, r.def.Name, bad)
	}
	switch {
	case ctx.Err() != nil:
		return replica.CallAnswer{}, &replica.Error{
			Kind: replica.KindUnknown, MaybeApplied: true,
			Message: fmt.Sprintf("%s of service %q has not returned in time, or its member is stopping", name, r.def.Name),
		}
	case len(result) > resultBytesMax:
		return replica.CallAnswer{}, lasting("the result of %s has %d bytes, above the limit of %d", name, len(result), resultBytesMax)
	case err == nil:
		return replica.CallAnswer{Body: result}, nil
	}
	const textBytesMax = 4 << 10
	text := err.Error()
	answer := replica.CallAnswer{Failed: true, Body: []byte(text[:min(len(text), textBytesMax)])}
	if own, ok := errors.AsType[*client.CallError](err); ok {
		answer.Code = own.Code[:min(len(own.Code), textBytesMax)]
	}
	return answer, nil
}

// panicked is the error of code that has panicked. It holds the error for the caller.
type panicked struct{ error }

func (p panicked) Unwrap() error { return p.error }

// recovering calls code of the program. If that panics, recovering reports it and returns a panicked. The caller is not
// told the panic's value, which may quote a state.
func (r *runner) recovering(name string, do func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			r.metrics.Panics.Inc()
			event.ServicePanicked.Report(r.host.log, "service", r.def.Name, "in", name, "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
			err = panicked{lasting("%s of service %q has panicked: see the member's log", name, r.def.Name)}
		}
	}()
	return do()
}

// now returns the time of day in Unix milliseconds.
func now() int64 { return clock.Wall().UnixMilli() }
