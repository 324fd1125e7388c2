package txn

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

const (
	// pauseMax bounds the backoff between two attempts at a locked key. With a longer backoff, new
	// requests would overtake waiting ones.
	pauseMax = 4 * time.Millisecond
	// askEvery is how often a blocked request checks the status of the transactions that block it. Most
	// locks are released before the first check.
	askEvery = 10 * time.Millisecond
	// silenceMin is how long a single check must have waited before its failure is blamed on the owners.
	silenceMin = 100 * time.Millisecond
	// holdersMax bounds how many transactions a Waiter remembers. Forgetting one only delays its abort.
	holdersMax = 4096
)

// A BlockingLock identifies a locked key that blocks a request, and the transaction that holds the
// lock.
type BlockingLock struct {
	Key    replica.Key
	Holder replica.Transaction
}

// A Waiter waits for the transaction locks that block a request, and clears the locks of finished
// or dead transactions. The zero value is ready for use.
type Waiter struct {
	// holding is the waiting request's own transaction if it already holds locks, and nil otherwise.
	holding        *replica.Transaction
	began, askedAt time.Time
	// readAt is when the latest read of the lock holders' status began.
	readAt time.Time
	// pending maps the id of each undecided transaction to its last observed lease renewal.
	pending map[uint64]observedRenewal
	// failure is the error from the latest call of w.settle, or nil.
	failure error
}

// An observedRenewal holds a transaction's lease renewal timestamp (Intent.Renewed), and the local
// time at which a Waiter first saw that value.
type observedRenewal struct {
	renewed int64
	seenAt  time.Time
}

// Wait blocks until the locked keys are worth retrying. An error means that the request has timed
// out, and that nothing was applied.
func (w *Waiter) Wait(h Host, obstacles ...BlockingLock) error {
	now := h.Now()
	if w.began.IsZero() {
		w.began, w.askedAt = now, now
		// If a lock holder began more than a lease ago, check it immediately. It may be dead, and a client
		// that accesses its keys one by one should not have to wait at each of them.
		longAgo := h.TimeReached().Add(-Lease).UnixMilli()
		if slices.ContainsFunc(obstacles, func(o BlockingLock) bool { return o.Holder.Began < longAgo }) {
			w.askedAt = now.Add(-askEvery)
		}
	}
	pause := 1 + time.Duration(h.Random()%uint64(min(time.Millisecond+now.Sub(w.began), pauseMax)))
	// The deadline may interrupt a check that has just begun. That failure says nothing about the owners.
	mayBeCutShort := false
	if now.Sub(w.askedAt) >= askEvery {
		var left int
		hadFailed := w.failure != nil
		left, w.failure = w.settle(h, obstacles)
		if left < len(obstacles) {
			pause = 0
		}
		w.askedAt = h.Now()
		mayBeCutShort = !hadFailed && w.askedAt.Sub(now) < silenceMin
	}
	if h.Pause(pause) {
		return nil
	}
	if w.failure != nil && !mayBeCutShort && replica.KindOf(w.failure) != replica.KindUnknown {
		return replica.Errorf(replica.KindUnavailable, "resolving the transaction that has locked the key: %v",
			w.failure)
	}
	return ErrBusy
}

// settle clears the given locks if their transactions have ended or may be aborted. It returns the
// number of locks that remain.
//
// The caller must have seen the locks before the call. A transaction locks its primary (deciding)
// key first. So if settle then finds no trace of it at that key, the transaction has ended, rather
// than not yet begun.
func (w *Waiter) settle(h Host, obstacles []BlockingLock) (left int, first error) {
	var holders []replica.Transaction
	keysOf := make(map[uint64][]replica.Key)
	for _, o := range obstacles {
		if keysOf[o.Holder.ID] == nil {
			holders = append(holders, o.Holder)
		}
		keysOf[o.Holder.ID] = append(keysOf[o.Holder.ID], o.Key)
	}
	var steps []Step
	for some := range slices.Chunk(holders, concurrentStepsMax) {
		primaries := make([]replica.Key, len(some))
		for i, t := range some {
			primaries[i] = t.Primary
		}
		w.readAt = h.Now()
		for i, primary := range h.ReadLedgers(primaries) {
			ends, err := w.cleanupSteps(h, some[i], primary, keysOf[some[i].ID])
			steps = append(steps, ends...)
			first = cmp.Or(first, err)
		}
	}
	failed, err := takeAll(h, steps)
	return len(obstacles) - len(steps) + len(failed), cmp.Or(first, err)
}

// cleanupSteps returns the steps that remove t's locks on the given keys, or none if t is still
// running. It may abort t.
func (w *Waiter) cleanupSteps(
	h Host, t replica.Transaction, primary LedgerResult, keys []replica.Key,
) (steps []Step, _ error) {
	if primary.Err != nil {
		return nil, primary.Err
	}
	commit := primary.CommitOf(t.ID)
	if in := primary.IntentOf(t.ID); commit == nil && in != nil {
		if !w.mayAbort(h, in) {
			return nil, nil
		}
		decided := takeOne(h, stepAt(t.Primary, replica.StepDecide, t))
		if decided.Err != nil || decided.Outcome != replica.OutcomeAborted {
			return nil, decided.Err // if t has just committed, the next read finds its commit record
		}
	}
	delete(w.pending, t.ID)
	for _, k := range keys {
		step := stepAt(k, replica.StepRelease, t)
		if commit != nil {
			step.Kind = replica.StepFinish
			step.Ticket = commit.TicketOf(k)
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// mayAbort reports whether the waiter may abort a transaction, given the lock on that transaction's
// primary key. An abort is allowed if the lock's lease has expired, or, to break a possible
// deadlock, if the waiter's own transaction is the older of the two. The lease is also measured on
// the monotonic clock, in case the wall clock is stuck.
func (w *Waiter) mayAbort(h Host, in *Intent[struct{}]) bool {
	last, isKnown := w.pending[in.ID]
	if !isKnown || last.renewed != in.Renewed {
		if w.pending == nil || len(w.pending) >= holdersMax {
			w.pending = make(map[uint64]observedRenewal)
		}
		last = observedRenewal{in.Renewed, h.Now()}
		w.pending[in.ID] = last
	}
	silent := max(h.Now().Sub(last.seenAt), h.TimeReached().Sub(time.UnixMilli(in.Renewed)))
	silent -= h.Now().Sub(w.readAt) // exclude the duration of the read, which may have missed renewals
	if silent > in.Lease {
		return true
	}
	return isKnown && w.holding != nil && w.holding.IsOlderThan(in.Transaction)
}
