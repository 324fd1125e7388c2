package entity

import (
	"context"
	"errors"
	"runtime"
	"sync"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/replica"
)

// mapField names a field of a map.
type mapField struct {
	kind client.Kind
	name string
}

// setElement names an element of a set in a map.
type setElement struct{ set, element string }

// largeMap reads the fields and elements of a large map when a handler asks for them.
type largeMap struct {
	entity *entity
	// ctx is the context of the running handler. abort cancels it.
	ctx   context.Context
	abort context.CancelCauseFunc

	mu sync.Mutex // see MapState.lock
	// known has the fields that were read or assigned.
	known map[mapField]bool
	// elements says whether the elements that were read or changed singly are in their sets.
	elements map[setElement]bool
	// increments has the running handler's increments of counters that were not read.
	increments map[string]int64
}

func newLargeMap(e *entity) *largeMap {
	return &largeMap{
		entity:     e,
		known:      make(map[mapField]bool),
		elements:   make(map[setElement]bool),
		increments: make(map[string]int64),
	}
}

// stateReadError is the cause with which a handler is aborted because its state can't be read.
type stateReadError struct{ error }

// isAborted reports whether the handler with the context ctx was aborted by largeMap.read or
// Handle.RequestID.
func isAborted(ctx context.Context) bool {
	switch context.Cause(ctx).(type) {
	case stateReadError, unstoredIDError:
		return true
	}
	return false
}

// runMethod is entity.runMethod for an entity with a large map.
func (l *largeMap) runMethod(ctx context.Context, t *queuedCall) (replica.CallAnswer, error) {
	l.ctx, l.abort = context.WithCancelCause(ctx)
	defer l.abort(nil)
	answer, err := l.entity.runMethod(l.ctx, t, nil)
	if unread, ok := errors.AsType[stateReadError](context.Cause(l.ctx)); ok {
		return replica.CallAnswer{}, errStateUnread(unread.error)
	}
	return answer, err
}

func (l *largeMap) readField(f mapField) (value *client.MapValue) {
	l.read(func(ctx context.Context, r client.Count) (err error) {
		value, err = l.entity.storedMap().Field(ctx, f.kind, f.name, fromOwners(r)...)
		return err
	})
	return value
}

func (l *largeMap) contains(e setElement) bool {
	if _, ok := l.elements[e]; !ok {
		l.read(func(ctx context.Context, r client.Count) error {
			isIn, err := l.entity.storedMap().Contains(ctx, e.set, e.element, fromOwners(r)...)
			if err == nil {
				l.elements[e] = isIn
			}
			return err
		})
	}
	return l.elements[e]
}

// read sends a read for the running handler. The handler can't be given an error, and must not go
// on with a made-up value. So if the read fails, the goroutine ends. A panic would not do, because
// it would end the member if the handler has started the goroutine itself.
func (l *largeMap) read(send func(context.Context, client.Count) error) {
	if err := l.entity.withReadQuorum(l.ctx, send); err != nil {
		l.abort(stateReadError{err})
		runtime.Goexit()
	}
}
