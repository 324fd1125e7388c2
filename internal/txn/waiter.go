package txn

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

const (
	// pauseMax bounds the pause between two tries at a locked key. With longer ones, newcomers would overtake those who have waited.
	pauseMax = 4 * time.Millisecond
	// askEvery is how long a request waits before it asks the primaries, and asks them again. Most locks are gone by then.
	askEvery = 10 * time.Millisecond
	// holdersMax bounds how many transactions a Waiter remembers. Forgetting one only delays its abort.
	holdersMax = 4096
)

// An Obstacle is a key that a transaction has locked.
type Obstacle struct {
	Key    replica.Key
	Holder replica.Transaction
}

// A Waiter gets the intents of other transactions out of a request's way. The zero value is ready for use.
type Waiter struct {
	// holding is the request's own transaction, if that has locks already.
	holding        *replica.Transaction
	began, askedAt time.Time
	// lookedAt is when the latest look at primaries began.
	lookedAt time.Time
	// pending has what earlier looks have found of undecided transactions.
	pending map[uint64]signOfLife
	// failure is the reason why the last try to settle has failed, or nil.
	failure error
}

// A signOfLife is the Renewed of a primary's intent, and the time at which a Waiter first saw it.
type signOfLife struct {
	renewed int64
	seenAt  time.Time
}

// Wait returns when it is worth trying the keys again. Its error says that the request's time is over, and that nothing was
// applied.
func (w *Waiter) Wait(h Host, obstacles ...Obstacle) error {
	now := h.Now()
	if w.began.IsZero() {
		w.began, w.askedAt = now, now
		// An old transaction may be dead. A client that walks over its keys must not wait at each of them.
		longAgo := h.TimeReached().Add(-Lease).UnixMilli()
		if slices.ContainsFunc(obstacles, func(o Obstacle) bool { return o.Holder.Began < longAgo }) {
			w.askedAt = now.Add(-askEvery)
		}
	}
	pause := 1 + time.Duration(h.Random()%uint64(min(time.Millisecond+now.Sub(w.began), pauseMax)))
	if now.Sub(w.askedAt) >= askEvery {
		var left int
		if left, w.failure = w.settle(h, obstacles); left < len(obstacles) {
			pause = 0
		}
		w.askedAt = h.Now()
	}
	if h.Pause(pause) {
		return nil
	}
	if w.failure != nil && replica.KindOf(w.failure) != replica.KindUnknown {
		return replica.Errorf(replica.KindUnavailable, "a transaction holds the key, and could not be settled: %v", w.failure)
	}
	return ErrBusy
}

// settle removes the intents of transactions that are decided, or that it may abort. It returns how many of the obstacles are left.
//
// The intents must have been seen before this call. Otherwise a primary without a trace of a transaction would prove nothing.
func (w *Waiter) settle(h Host, obstacles []Obstacle) (left int, first error) {
	var holders []replica.Transaction
	keysOf := make(map[uint64][]replica.Key)
	for _, o := range obstacles {
		if keysOf[o.Holder.ID] == nil {
			holders = append(holders, o.Holder)
		}
		keysOf[o.Holder.ID] = append(keysOf[o.Holder.ID], o.Key)
	}
	var steps []Step
	for some := range slices.Chunk(holders, sideBySideMax) {
		primaries := make([]replica.Key, len(some))
		for i, t := range some {
			primaries[i] = t.Primary
		}
		w.lookedAt = h.Now()
		for i, primary := range h.Look(primaries) {
			ends, err := w.endsOf(h, some[i], primary, keysOf[some[i].ID])
			steps, first = append(steps, ends...), cmp.Or(first, err)
		}
	}
	failed, err := takeAll(h, steps)
	return len(obstacles) - len(steps) + len(failed), cmp.Or(first, err)
}

// endsOf returns the steps that remove the intents of t at the keys, or none if t goes on. It may abort t.
func (w *Waiter) endsOf(h Host, t replica.Transaction, primary Sight, keys []replica.Key) (steps []Step, _ error) {
	if primary.Err != nil {
		return nil, primary.Err
	}
	commit := primary.CommitOf(t.ID)
	if in := primary.IntentOf(t.ID); commit == nil && in != nil {
		if !w.mayAbort(h, in) {
			return nil, nil
		}
		if decided := takeOne(h, stepAt(t.Primary, replica.StepDecide, t)); decided.Err != nil || decided.Outcome != replica.OutcomeAborted {
			return nil, decided.Err // if it has just committed, the next look finds its note
		}
	}
	delete(w.pending, t.ID)
	for _, k := range keys {
		step := stepAt(k, replica.StepRelease, t)
		if commit != nil {
			step.Kind, step.Ticket = replica.StepFinish, commit.TicketOf(k)
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// mayAbort reports whether the transaction with this intent at its primary seems dead, or may be in a deadlock with the waiter.
// The waiter's own watch makes up for a time of day that stands still. Of two transactions, only the older one aborts the other.
func (w *Waiter) mayAbort(h Host, in *Intent[struct{}]) bool {
	last, isKnown := w.pending[in.ID]
	if !isKnown || last.renewed != in.Renewed {
		if w.pending == nil || len(w.pending) >= holdersMax {
			w.pending = make(map[uint64]signOfLife)
		}
		last = signOfLife{in.Renewed, h.Now()}
		w.pending[in.ID] = last
	}
	silent := max(h.Now().Sub(last.seenAt), h.TimeReached().Sub(time.UnixMilli(in.Renewed)))
	silent -= h.Now().Sub(w.lookedAt) // a slow look misses the renewals since it began
	return silent > in.Lease || isKnown && w.holding != nil && w.holding.IsOlderThan(in.Transaction)
}
