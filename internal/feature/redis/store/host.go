package store

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// A txnHost implements txn.Host for Redis keys. It is embedded in transaction, and is also used by
// itself to resolve the locks of other clients' transactions.
type txnHost struct {
	*Store
	until time.Time
}

func (h txnHost) Now() time.Time { return clock.Now() }

func (h txnHost) TimeReached() time.Time { return h.member.TimeOfDay().Earliest }

func (h txnHost) Random() uint64 { return rand.Uint64() }

func (h txnHost) Pause(d time.Duration) bool { return h.pause(d, h.extendedIfSlow(h.until)) }

func (h txnHost) Take(steps []txn.Step) []txn.StepResult {
	_, answers := h.takeAll(steps, stepOf)
	for i, s := range steps {
		if answers[i].Err == nil && (s.Kind == replica.StepFinish || s.Kind == replica.StepRelease) {
			h.counters.Settled.Add(1)
		}
	}
	return answers
}

func (h txnHost) Post(steps []txn.Step) {
	h.until = clock.Now().Add(h.callTime() + timeFor(len(steps)))
	h.spawn(func() {
		for some := range slices.Chunk(steps, parallelMax) {
			h.takeAll(some, stepOf)
		}
	})
}

func (h txnHost) Repeat(s txn.Step, pause time.Duration) (stop func()) {
	return schedule.Repeat(pause, func(done func()) {
		if !h.calls.Enter() {
			return
		}
		defer h.calls.Leave()
		e := &pendingStep{
			step:     stepOf(&s),
			deadline: clock.Now().Add(h.callTime()),
			done:     func(keyset.Result, error) { done() },
		}
		h.outgoing.add(keyset.At(s.Key), e)
	})
}

func (h txnHost) ReadLedgers(keys []replica.Key) []txn.LedgerResult {
	results := make([]txn.LedgerResult, len(keys))
	_ = h.each(len(keys), func(i int) error {
		results[i] = h.readLedger(keyset.At(keys[i]), h.until)
		return nil
	})
	return results
}

// takeAll converts each step by calling translate, sends them all to their keys' owners
// concurrently, and waits for the results.
func (h txnHost) takeAll(steps []txn.Step, translate func(*txn.Step) keyset.Step) ([]keyset.Result, []txn.StepResult) {
	results, answers := make([]keyset.Result, len(steps)), make([]txn.StepResult, len(steps))
	var ended sync.WaitGroup
	ended.Add(len(steps))
	for i := range steps {
		h.outgoing.add(keyset.At(steps[i].Key),
			&pendingStep{step: translate(&steps[i]), deadline: h.until, done: func(r keyset.Result, err error) {
				results[i], answers[i].Err = r, err
				ended.Done()
			}})
	}
	ended.Wait()
	for i, r := range results {
		switch a := &answers[i]; r.Outcome {
		case keyset.Locked, keyset.Overdue:
			h.counters.Waits.Add(1)
			a.Outcome, a.Holder = replica.OutcomeBlocked, r.Holder
		case keyset.Aborted:
			a.Outcome = replica.OutcomeAborted
		}
	}
	return results, answers
}

// kinds maps each step of the commit protocol to the corresponding keyset step.
var kinds = [replica.StepKindMax + 1]keyset.StepKind{
	replica.StepLock:    keyset.StepLock,
	replica.StepExtend:  keyset.StepLockMore,
	replica.StepCommit:  keyset.StepCommit,
	replica.StepDecide:  keyset.StepDecide,
	replica.StepFinish:  keyset.StepFinish,
	replica.StepRelease: keyset.StepRelease,
	replica.StepForget:  keyset.StepForget,
}

// stepOf converts a commit protocol step to a keyset.Step. It leaves the Names and Entries fields
// empty.
func stepOf(s *txn.Step) keyset.Step {
	return keyset.Step{Kind: kinds[s.Kind], Transaction: s.Transaction, Others: s.Others}
}
