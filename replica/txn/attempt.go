package txn

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// retryAfter is the backoff after an abort. It lets the request that caused the abort take its
// locks first.
const retryAfter = time.Millisecond

// An Attempt is one try to carry out a transaction, at the member that coordinates it.
type Attempt struct {
	// Transaction is sent with each step. The caller may lengthen its Lease.
	replica.Transaction

	host Host
	// keys lists the keys on which the attempt may hold a lock, in locking order.
	keys []replica.Key
	// tickets maps each of a.keys to its ticket, the number that identifies its lock. The ticket is 0
	// until the lock is known to be held.
	tickets map[replica.Key]causal.Ballot
	// lockedAt is when the request to lock the first (primary) key was sent.
	lockedAt     time.Time
	stopRenewing func() // nil unless the lease is being renewed
}

// Run calls try with new attempts until it returns anything but ErrAborted, or the time is over.
// try must end with a call of Commit or Confirm, or with an error: only those calls prove that its
// locks have held. After each attempt, Run releases its remaining locks.
func Run(h Host, try func(*Attempt) error) error {
	lease := Lease
	for began := h.TimeReached().UnixMilli(); ; {
		a := &Attempt{
			Transaction: replica.Transaction{ID: h.Random(), Began: began, Lease: lease},
			host:        h,
			tickets:     make(map[replica.Key]causal.Ballot),
		}
		err := a.run(try)
		if len(a.keys) > 0 {
			h.Post(a.stepsAt(a.keys, replica.StepRelease))
		}
		if !errors.Is(err, ErrAborted) {
			return err
		}
		lease = a.nextLease(lease)
		if !h.Pause(retryAfter) {
			return ErrBusy
		}
	}
}

func (a *Attempt) run(try func(*Attempt) error) error {
	defer a.endRenewals() // deferred, so that a panic does not leave the locks renewed forever
	return try(a)
}

// Ticket returns the number that identifies the attempt's lock on k. See replica.Lock.
func (a *Attempt) Ticket(k replica.Key) causal.Ballot { return a.tickets[k] }

// Lock locks keys, waiting for other transactions if necessary. The first key ever locked becomes
// the primary, which records whether the transaction commits. For a key that is already locked,
// Lock sends a replica.StepExtend instead.
//
// On failure, Lock returns ErrAborted, ErrRefused, or an error for which MayBeApplied is false.
func (a *Attempt) Lock(keys []replica.Key) error {
	if len(a.keys) == 0 && len(keys) > 0 {
		a.Primary = keys[0]
		if err := a.lockAll(keys[:1], new(Waiter)); err != nil {
			return err
		}
		a.beginRenewals()
		keys = keys[1:]
	}
	return a.lockAll(keys, &Waiter{holding: &a.Transaction})
}

func (a *Attempt) lockAll(keys []replica.Key, w *Waiter) error {
	steps := a.stepsAt(keys, replica.StepLock)
	for i, k := range keys {
		if _, isLocked := a.tickets[k]; isLocked {
			steps[i].Kind = replica.StepExtend
		}
	}
	for {
		var left []Step
		var obstacles []BlockingLock
		for some := range slices.Chunk(steps, concurrentStepsMax) {
			if len(a.keys) == 0 {
				a.lockedAt = a.host.Now()
			}
			var first error
			for i, answer := range a.host.Take(some) {
				a.recordIntent(some[i], answer)
				first = cmp.Or(first, errorOf(answer))
				if answer.Err == nil && answer.Outcome == replica.OutcomeBlocked {
					left = append(left, some[i])
					obstacles = append(obstacles, BlockingLock{some[i].Key, answer.Holder})
				}
			}
			if errors.Is(first, ErrAborted) || errors.Is(first, ErrRefused) {
				return first
			}
			if first != nil {
				return WithOutcome(first, false)
			}
		}
		steps = left
		if len(steps) == 0 {
			return nil
		}
		if err := w.Wait(a.host, obstacles...); err != nil {
			return err
		}
	}
}

// recordIntent adds s.Key to the attempt's keys if s may have locked it.
func (a *Attempt) recordIntent(s Step, answer StepResult) {
	if s.Kind == replica.StepLock && (answer.Err != nil || answer.Outcome == replica.OutcomeDone) {
		a.keys = append(a.keys, s.Key)
		a.tickets[s.Key] = answer.Ticket
	}
}

// Commit commits the transaction, applies the writes staged at the primary key and at the given
// keys, and releases all locks.
//
// If Commit returns ErrAborted or ErrRefused, the attempt had no effect. If it returns
// ErrUnfinished, the attempt is committed. For other errors, use MayBeApplied.
func (a *Attempt) Commit(written []replica.Key) error {
	a.endRenewals() // stop first, or a lease renewal could arrive after the commit
	commit := a.stepsAt(a.keys[:1], replica.StepCommit)[0]
	for _, k := range written {
		if k != a.Primary {
			commit.Others = append(commit.Others, replica.Lock{Key: k, Ticket: a.tickets[k]})
		}
	}
	answer := takeOne(a.host, commit)
	if answer.Err != nil {
		// The commit may have succeeded, so the locks must not simply be released. Force a decision at the
		// primary key instead. Any request that runs into the other locks can then resolve them
		// immediately.
		a.keys = nil
		a.host.Post([]Step{stepAt(a.Primary, replica.StepDecide, a.Transaction)})
	}
	if err := errorOf(answer); err != nil {
		return err
	}
	finishes := a.stepsAt(a.keys[1:], replica.StepFinish)
	a.keys = nil
	if left, err := takeAll(a.host, finishes); err != nil {
		a.host.Post(left) // if this retry fails too, Waiter.Tidy later finishes the job from the commit record
		return fmt.Errorf("%w (%v)", ErrUnfinished, err)
	}
	if len(commit.Others) > 0 {
		a.host.Post([]Step{stepAt(a.Primary, replica.StepForget, a.Transaction)})
	}
	return nil
}

// Confirm ends the attempt without applying its writes. It returns nil if the primary key confirms
// that the attempt has held all its locks until now. Its errors are the same as those of Lock.
func (a *Attempt) Confirm() error {
	if len(a.keys) == 0 {
		return nil
	}
	answer := takeOne(a.host, a.stepsAt(a.keys[:1], replica.StepRelease)[0])
	if answer.Err != nil {
		return WithOutcome(answer.Err, false)
	}
	a.keys = a.keys[1:]
	return errorOf(answer)
}

func (a *Attempt) stepsAt(keys []replica.Key, kind replica.StepKind) []Step {
	steps := make([]Step, len(keys))
	for i, k := range keys {
		steps[i] = stepAt(k, kind, a.Transaction)
		steps[i].Ticket = a.tickets[k]
	}
	return steps
}

// takeAll executes steps that release locks. It continues after errors, so that one failing key
// does not keep the others locked. It returns the failed steps and the first error.
func takeAll(h Host, steps []Step) (failed []Step, first error) {
	for some := range slices.Chunk(steps, concurrentStepsMax) {
		for i, answer := range h.Take(some) {
			if answer.Err != nil {
				failed = append(failed, some[i])
				first = cmp.Or(first, answer.Err)
			}
		}
	}
	return failed, first
}
