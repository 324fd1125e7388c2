package store

import (
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/ring"
)

// A batch is closed once it reaches either of these bounds. Larger batches would gain nothing.
const (
	batchStepsMax = 1024
	batchBytesMax = 2 << 20
)

// A pendingStep is an operation on a keyset that is queued or in flight, with its completion
// callback.
type pendingStep struct {
	step     keyset.Step
	deadline time.Time
	// done receives the result, and must not block. It is set to nil once called.
	done func(keyset.Result, error)

	// These fields are set for a call that goes into a joint write. keys is how many keys it names.
	coordinator ring.MemberID
	keys        int
}

// await calls enqueue, which has to queue the step, and waits for the result.
func (e *pendingStep) await(enqueue func()) (result keyset.Result, err error) {
	var ended sync.WaitGroup
	ended.Add(1)
	e.done = func(r keyset.Result, failure error) {
		result, err = r, failure
		ended.Done()
	}
	enqueue()
	ended.Wait()
	return result, err
}

func (e *pendingStep) end(result keyset.Result, err error) {
	if done := e.done; done != nil {
		e.done = nil
		done(result, err)
	}
}

// A batchSender sends the operations queued for one keyset to an owner, one batch at a time.
// It runs only on its event loop.
type batchSender struct {
	queueConsumer[*pendingStep]
	// waiting holds the steps taken from the queue. The current batch is a prefix of it.
	waiting []*pendingStep
	// isJoint is set if the steps are calls across keysets, which first go to their coordinator.
	isJoint bool
}

func startSender(l queueConsumer[*pendingStep]) { (&batchSender{queueConsumer: l}).next() }

// next sends the next batch, or stops the worker if nothing is queued.
func (s *batchSender) next() {
	for s.waiting = s.stillWaiting(s.waiting); len(s.waiting) == 0; s.waiting = s.stillWaiting(s.waiting) {
		s.waiting = s.takeWaiting()
		if len(s.waiting) == 0 {
			s.leave()
			return
		}
	}
	if s.isJoint {
		s.deliver(firstJointBatch(s.waiting))
		return
	}
	s.deliver(firstBatch(s.waiting))
}

// stillWaiting fails the overdue steps, and returns the steps that have not ended.
func (s *batchSender) stillWaiting(pending []*pendingStep) []*pendingStep {
	now := clock.Now()
	return slices.DeleteFunc(pending, func(e *pendingStep) bool {
		switch {
		case e.done == nil: // the step has ended; reading e.deadline now could race with its caller
		case s.ctx.Err() != nil:
			e.end(keyset.Result{}, errStopping)
		case !now.Before(e.deadline) && s.isOverdue(now, s.id.Key(), e.deadline):
			e.end(keyset.Result{}, errSilent)
		}
		return e.done == nil
	})
}

func firstBatch(pending []*pendingStep) []*pendingStep {
	n := 0
	for bytes := 0; n < min(len(pending), batchStepsMax) && bytes < batchBytesMax; n++ {
		bytes += pending[n].step.Size()
	}
	return pending[:n]
}

// take sends step to an owner of the given keyset, and waits for the result. The step takes effect
// at most once.
func (s *Store) take(id keyset.ID, step keyset.Step, deadline time.Time) (keyset.Result, error) {
	e := &pendingStep{step: step, deadline: deadline}
	return e.await(func() { s.outgoing.add(id, e) })
}
