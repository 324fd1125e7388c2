package entity

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/replica"
)

// groupCommitDelay limits how long a finished call waits for later calls to join its write. After
// that, the write starts even if another handler is still running, because that handler may
// indirectly be waiting for the finished call's answer.
const groupCommitDelay = 5 * time.Millisecond

// groupCommit is one write for several calls of a Strict entity. Their handlers run one after the
// other, each on the state that the one before has left. The calls stay at the front of the queue
// until the write has decided their outcomes.
type groupCommit struct {
	e *entity
	// calls lists the calls whose handlers have returned. The field since is the time at which the
	// first one returned.
	calls []completedCall
	since time.Time
	// next is the entity's record with the changes of all calls in the group. If no call changed it,
	// the commit only reads the key, to verify that the calls saw the current state.
	next       entityRecord
	needsWrite bool
}

// completedCall is a call, and the outcome that it has if the group commit succeeds.
type completedCall struct {
	*queuedCall
	answer replica.CallAnswer
	err    error
}

// mayShare reports whether t may join a group commit. If a group commit conflicts with another
// write, all its handlers run again, which an at-most-once call does not allow. A resent at-least-once
// call has to wait for the outcome of its first attempt, which may be in the group.
func (e *entity) mayShare(t *queuedCall) bool {
	return t.Target != replica.TargetTimers && !t.AtMostOnce && !t.mayRunTwice() && !t.needsOwnWrite && !e.needsRecordFor(t)
}

// mayShareFirst reports whether the first two calls in the queue may share a write.
func (e *entity) mayShareFirst() bool {
	e.runner.mu.Lock()
	defer e.runner.mu.Unlock()
	return e.runner.def.Kind == Strict && e.typed != nil && len(e.queue) > 1 &&
		e.mayShare(e.queue[0]) && e.mayShare(e.queue[1])
}

// executeShared carries out the calls at the front of the queue, for as long as they may share a
// write. Calls that have to be repeated stay in the queue.
func (e *entity) executeShared() {
	w := &groupCommit{e: e, next: e.record}
	for t := e.beginShared(); t != nil; t = e.beginShared() {
		call, before := completedCall{queuedCall: t}, w.next
		next := before
		needsWrite := false
		isIntact := true
		wait := func() bool { return true }
		call.answer, call.err = e.runner.runCall(t, func(ctx context.Context) (replica.CallAnswer, error) {
			if len(w.calls) > 0 {
				ctx, wait = w.settleIfSlow(ctx)
			}
			r, err := e.runOn(ctx, t, before)
			isIntact = err == nil
			if err == errWriteConflict { // from the write of the handler's id
				t.needsOwnWrite = true
				return r.answer, nil
			}
			if isIntact {
				next, needsWrite = r.next, r.needsWrite
				t.needsOwnWrite = r.beginsAttempt
			}
			return r.answer, err
		})
		if !wait() {
			e.forget() // this handler built on the earlier calls' changes, which may not be stored
			return
		}
		if t.needsOwnWrite && !isIntact {
			e.forget() // all calls of the group stay in the queue
			return
		}
		if t.needsOwnWrite {
			break // no handler has run, and the call stays in the queue
		}
		if len(w.calls) == 0 {
			w.since = clock.Now()
			// A commit trims only the log that it stores. This one would grow for as long as calls wait.
			next.dedupLog = next.trimmed(e.runner.host.earliest(), e.runner.retention())
		}
		w.calls = append(w.calls, call)
		w.next = next
		w.needsWrite = w.needsWrite || needsWrite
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

// beginShared marks the next queued call as started, and returns it. It returns nil if there is no
// such call, or if it can't join a group commit.
func (e *entity) beginShared() *queuedCall {
	e.runner.mu.Lock()
	defer e.runner.mu.Unlock()
	if e.begun == len(e.queue) || !e.mayShare(e.queue[e.begun]) {
		return nil
	}
	e.begun++
	return e.queue[e.begun-1]
}

// settleIfSlow keeps a slow handler from delaying the calls that finished before it. It commits
// those calls in the background, groupCommitDelay after the first of them finished.
//
// Call wait when the handler returns. It cancels the commit if that has not begun, and otherwise
// waits for it. If the commit fails, wait returns false. The returned context is then canceled too,
// because the handler's result is useless and the earlier calls are waiting to be repeated.
func (w *groupCommit) settleIfSlow(ctx context.Context) (_ context.Context, wait func() bool) {
	ctx, discard := context.WithCancel(ctx)
	settled := make(chan bool, 1)
	timer := time.AfterFunc(groupCommitDelay-time.Since(w.since), func() {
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

// settle commits the group: it stores the record, and then either answers the calls or leaves them
// in the queue to be repeated. It reports whether the commit succeeded. A handler may be running
// concurrently, so settle must not touch the entity's state or Handle.
func (w *groupCommit) settle() bool {
	r := w.e.runner
	calls := w.calls
	err := w.confirm()
	w.calls = nil
	w.needsWrite = false
	if err == errWriteConflict {
		r.metrics.Conflicts.Inc()
	}
	for _, c := range calls {
		if err == nil && c.err == nil {
			r.publish(c.published)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range calls {
		switch {
		case err == errWriteConflict:
			// The next call reloads the state, and backs off if it conflicts again.
		case replica.KindOf(err) == replica.KindInvalid:
			c.needsOwnWrite = true // the record is too large: rerun the calls singly, so that only the culprit fails
		case err != nil && (c.err == nil || isFinal(c.err)):
			w.e.finishFirstLocked(replica.CallAnswer{}, err)
		default:
			w.e.finishFirstLocked(c.answer, c.err)
		}
	}
	return err == nil
}

// confirm writes the record, or, if no call changed it, checks that the stored record is unchanged.
// It uses the latest deadline among the calls.
func (w *groupCommit) confirm() error {
	e, deadline := w.e, time.Time{}
	for _, c := range w.calls {
		if c.deadline.After(deadline) {
			deadline = c.deadline
		}
	}
	ctx, cancel := e.runner.contextUntil(deadline)
	defer cancel()
	hasClientCall := slices.ContainsFunc(w.calls, func(c completedCall) bool { return !c.isBackground() })
	if !hasClientCall {
		ctx = exempt.From(ctx, exempt.RequestRate)
	}
	e.storing.Lock()
	defer e.storing.Unlock()
	if w.needsWrite {
		w.next.Wake = e.record.Wake // the previous commit may have changed Wake while a handler ran
		return e.store(ctx, w.next)
	}
	found, err := e.read(ctx)
	if err == nil && !bytes.Equal(found.Context, e.context) {
		return errWriteConflict
	}
	return err
}
