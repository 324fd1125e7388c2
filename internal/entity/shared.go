package entity

import (
	"bytes"
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// sharedWithin is how long a call whose handler has returned waits for the handlers of further calls. Its write then begins
// while the next handler runs, because that handler may be waiting for something that needs the call's answer.
const sharedWithin = 5 * time.Millisecond

// sharedWrite is one write for several calls of a Strict entity. Their handlers run one after the other, each on the state
// that the one before has left. The calls stay at the front of the queue until the write has decided their outcomes.
type sharedWrite struct {
	e *entity
	// calls are the calls whose handlers have returned, and since is when the first of them did.
	calls []handled
	since time.Time
	// next is the record after these calls. If none of them needs a write, a read has to show that the record is current.
	next       record
	needsWrite bool
}

// handled is a call, and the outcome that it has if the shared write succeeds.
type handled struct {
	*turn
	answer replica.CallAnswer
	err    error
}

// mayShare reports whether t may share a write with other calls. A shared write that is refused makes all its handlers run
// again, which a call at most once does not allow.
func (t *turn) mayShare() bool {
	return t.Target == replica.TargetEntity && !t.AtMostOnce && !t.isAlone
}

// mayShareLocked reports whether the first two calls in the queue may share a write.
func (e *entity) mayShareLocked() bool {
	return e.runner.def.Kind == Strict && e.typed != nil && len(e.queue) > 1 && e.queue[0].mayShare() && e.queue[1].mayShare()
}

// takeShared carries out the calls at the front of the queue, for as long as they may share a write. Calls that have to be
// repeated stay in the queue.
func (e *entity) takeShared() {
	w := &sharedWrite{e: e, next: e.record}
	for t := e.beginShared(); t != nil; t = e.beginShared() {
		call, before := handled{turn: t}, w.next
		next, needsWrite, isIntact := before, false, true
		wait := func() bool { return true }
		call.answer, call.err = e.runner.runTurn(t, func(ctx context.Context) (replica.CallAnswer, error) {
			if len(w.calls) > 0 {
				ctx, wait = w.settleIfSlow(ctx)
			}
			r, err := e.runOn(ctx, t, before)
			if isIntact = err == nil; isIntact {
				next, needsWrite = r.next, r.needsWrite
			}
			return r.answer, err
		})
		if !wait() {
			e.forget() // the handler has seen changes that may not be stored
			return
		}
		if len(w.calls) == 0 {
			w.since = clock.Now()
		}
		w.calls, w.next, w.needsWrite = append(w.calls, call), next, w.needsWrite || needsWrite
		if !isIntact {
			w.settle()
			e.forget()
			return
		}
	}
	if len(w.calls) > 0 && !w.settle() {
		e.forget()
	}
}

// beginShared returns the next call in the queue, or nil if there is none that may share a write.
func (e *entity) beginShared() *turn {
	e.runner.mu.Lock()
	defer e.runner.mu.Unlock()
	if e.begun == len(e.queue) || !e.queue[e.begun].mayShare() {
		return nil
	}
	e.begun++
	return e.queue[e.begun-1]
}

// settleIfSlow has settle called in the background once sharedWithin is over. The returned function stops that, or waits
// for it. It reports false if settle did. The run of the next handler is then of no use, and earlier calls may wait to be
// repeated, so the returned context ends.
func (w *sharedWrite) settleIfSlow(ctx context.Context) (_ context.Context, wait func() bool) {
	ctx, discard := context.WithCancel(ctx)
	settled := make(chan bool, 1)
	timer := time.AfterFunc(sharedWithin-time.Since(w.since), func() {
		isStored := w.settle()
		if !isStored {
			discard()
		}
		settled <- isStored
	})
	return ctx, func() bool {
		defer discard()
		return timer.Stop() || <-settled
	}
}

// settle stores the record, and ends the calls or leaves them to be repeated. It reports whether the record is known to be
// the stored one. A handler may run meanwhile, so settle touches neither the state nor the Handle.
func (w *sharedWrite) settle() bool {
	r, calls, err := w.e.runner, w.calls, w.confirm()
	w.calls, w.needsWrite = nil, false
	if err == errOvertaken {
		r.metrics.Conflicts.Inc()
	}
	for _, c := range calls {
		if err == nil && c.err == nil {
			r.publish(c.outbox)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range calls {
		switch {
		case err == errOvertaken:
			// The next turn loads the state, and pauses if it is overtaken again.
		case replica.KindOf(err) == replica.KindInvalid:
			c.isAlone = true // the record is too large, and only the call that made it so must fail
		case err != nil && (c.err == nil || isFinal(c.err)):
			w.e.finishFirstLocked(replica.CallAnswer{}, err)
		default:
			w.e.finishFirstLocked(c.answer, c.err)
		}
	}
	return err == nil
}

// confirm writes the record, or reads the key if no call needs a write. It has as much time as the most patient call.
func (w *sharedWrite) confirm() error {
	e, deadline := w.e, time.Time{}
	for _, c := range w.calls {
		if c.deadline.After(deadline) {
			deadline = c.deadline
		}
	}
	ctx, cancel := e.runner.contextUntil(deadline)
	defer cancel()
	if w.needsWrite {
		w.next.Wake = e.record.Wake // the write before may have ended while a handler ran
		return e.store(ctx, w.next)
	}
	found, err := e.read(ctx)
	if err == nil && !bytes.Equal(found.Context, e.context) {
		return errOvertaken
	}
	return err
}
