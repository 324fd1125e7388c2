package entity

import (
	"context"

	"github.com/ringd/ringd/replica"
)

// executeInMemory runs one call of an InMemory entity. The changes of a failed handler are kept,
// because there is no stored state to roll back to.
func (e *entity) executeInMemory(ctx context.Context, t *queuedCall) (none replica.CallAnswer, err error) {
	if t.visit != nil {
		if e.typed != nil {
			t.visit(e.state)
		}
		return none, nil
	}
	r := e.runner
	if answer, found, err := r.recall(e.record.dedupLog, t); found || err != nil {
		return answer, err
	}
	if e.typed == nil {
		e.typed, e.state = e.runner.def.New(&e.Handle)
	}
	answer, err := e.runMethod(ctx, t, nil)
	if e.isDeleted && err == nil && !answer.Failed {
		e.typed, e.state = nil, nil
	}
	if t.mayRunTwice() && err == nil {
		e.record.Resent = append(e.record.Resent, r.resentEntry(t, answer)...)
		e.record.Resent = trimResent(e.record.Resent, r.host.earliest(), r.def.Limits.OnceWindow)
	}
	if !t.Once || replica.KindOf(err) == replica.KindInvalid {
		return answer, err
	}
	// The handler may have changed the state even if it failed, so it must not run again.
	remembered := answer
	if err != nil {
		remembered = replica.CallAnswer{Failed: true, Body: []byte(err.Error())}
	}
	isTooLarge := len(answer.Body) > onceAnswerBytesMax && t.IsResendable()
	// A cache would keep a copy of its state for each caller. A retry finds the answer in r.recent.
	isCostly := t.IsFirst && len(answer.Body) > smallAnswerBytesMax && !answer.Failed
	if isTooLarge || isCostly {
		e.record.dedupLog = e.record.withoutAnswer(t.Request).trimmed(r.host.earliest(), r.retention())
		return answer, nil
	}
	calls, tooLarge := e.record.withCall(t, remembered)
	if tooLarge != nil {
		calls, _ = e.record.withCall(t, replica.CallAnswer{Failed: true, Body: []byte(tooLarge.Error())})
		err = tooLarge
	}
	e.record.dedupLog = calls.trimmed(r.host.earliest(), r.retention())
	return answer, err
}
