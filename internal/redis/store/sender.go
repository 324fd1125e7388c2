package store

import (
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
)

// A batch takes no further step once it has reached one of these bounds. Larger ones would gain nothing.
const (
	batchStepsMax = 1024
	batchBytesMax = 2 << 20
)

// An errand is a step that waits for its result.
type errand struct {
	step     group.Step
	deadline time.Time
	// done does not block. It is nil once it was called.
	done func(group.Result, error)
}

func (e *errand) end(result group.Result, err error) {
	if done := e.done; done != nil {
		e.done = nil
		done(result, err)
	}
}

// A sender delivers the steps that wait for a group, one batch at a time. It stays in its loop.
type sender struct {
	lane[*errand]
	// waiting has the errands that were taken from the lane. The present batch is a first part of them.
	waiting []*errand
}

func startSender(l lane[*errand]) { (&sender{lane: l}).next() }

// next begins the next delivery.
func (s *sender) next() {
	for s.waiting = s.stillWaiting(s.waiting); len(s.waiting) == 0; s.waiting = s.stillWaiting(s.waiting) {
		if s.waiting = s.takeWaiting(); len(s.waiting) == 0 {
			s.leave()
			return
		}
	}
	s.deliver(firstBatch(s.waiting))
}

// stillWaiting ends the errands whose time is over, and removes all that have ended.
func (s *sender) stillWaiting(errands []*errand) []*errand {
	now := clock.Now()
	return slices.DeleteFunc(errands, func(e *errand) bool {
		switch {
		case e.done == nil: // its call may go on as a transaction, which changes the deadline
		case s.ctx.Err() != nil:
			e.end(group.Result{}, errStopping)
		case !now.Before(e.deadline) && s.isOverdue(now, s.id.Key(), e.deadline):
			e.end(group.Result{}, errSilent)
		}
		return e.done == nil
	})
}

func firstBatch(errands []*errand) []*errand {
	n := 0
	for bytes := 0; n < min(len(errands), batchStepsMax) && bytes < batchBytesMax; n++ {
		bytes += errands[n].step.Size()
	}
	return errands[:n]
}

// take has a runner take a step, at most once, and waits for the result.
func (s *Store) take(id group.ID, step group.Step, deadline time.Time) (result group.Result, err error) {
	var ended sync.WaitGroup
	ended.Add(1)
	s.outgoing.add(id, &errand{step, deadline, func(r group.Result, e error) {
		result, err = r, e
		ended.Done()
	}})
	ended.Wait()
	return result, err
}
