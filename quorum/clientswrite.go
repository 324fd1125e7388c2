package quorum

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// clientsWrite is a write at the member that its client has sent it to. It makes an attempt under the present ring. If that
// fails without any effect because the owners have changed, it makes another under the new ring. An attempt that may have had an
// effect has to follow the ring by itself: see newring.go.
type clientsWrite struct {
	view  View
	write replica.Write

	attempt Op
	number  uint32    // of the attempt, from 0
	tick    time.Time // when the op wants its next Tick
	wait    ringWait
	// failure is the error of the attempt while the write waits for the new ring, and nil at other times.
	failure *replica.Error

	first ownersWrite // the memory of the first attempt
}

// Step implements Op.
func (w *clientsWrite) Step(now time.Time, e replica.Event) Effects {
	if seq, ok := seqOf(e); ok && seq/uint32(attemptSeqs) != w.number {
		return Effects{Tick: w.tick}
	}
	var fx Effects
	if w.failure == nil {
		fx = w.stepAttempt(now, e)
	}
	for w.failure != nil {
		later, again := w.wait.nextState(now, &w.view, w.write.Key.Type)
		switch {
		case !w.view.Deadline.IsZero() && !now.Before(w.view.Deadline), later == nil && again.IsZero():
			return ended(Result{Err: w.failure})
		case later == nil:
			w.tick = earliest(w.view.Deadline, again)
			return Effects{Tick: w.tick}
		}
		view, err := w.view.renewed(later, &w.write)
		if err != nil {
			return ended(Result{Err: w.failure})
		}
		w.view, w.failure = view, nil
		w.attempt = newAttempt(w.view, w.write, new(ownersWrite))
		w.number++
		fx = w.stepAttempt(now, replica.Begin{})
	}
	w.tick = fx.Tick
	return fx
}

// stepAttempt steps the attempt. It sets w.failure if the attempt has ended in a way that a newer ring may mend.
func (w *clientsWrite) stepAttempt(now time.Time, e replica.Event) Effects {
	if answer, ok := e.(replica.Answer); ok {
		if refusal, ok := answer.Message.(replica.Failure); ok {
			w.wait.note(refusal.Err)
		}
	}
	offset := seqOffset(w.number) * attemptSeqs
	fx := offset.addTo(w.attempt.Step(now, offset.subtractFrom(e)))
	fx.Epoch = cmp.Or(fx.Epoch, w.view.Epoch)
	if fx.Result != nil && w.wait.isStale && foundNoOwners(fx.Result.Err) && w.number+1 < attemptsMax {
		w.failure = fx.Result.Err
	}
	return fx
}

// renewed returns the view that the write w would have got from a later state.
func (v *View) renewed(later *state.State, w *replica.Write) (View, error) {
	t, _ := later.BucketType(w.Key.Type)
	renewed, err := NewView(ViewConfig{
		Self: v.Self, Agreed: later, Type: t, Partition: v.Partition, Fallbacks: Fallbacks(later, v.Partition, t.N), Peers: v.peers,
		Now: v.began, Deadline: v.Deadline, ClockBehind: v.ClockBehind, TimeUnknown: v.TimeUnknown, Latest: v.latest,
	}, w.Options)
	renewed.ReadAfter = v.ReadAfter // a transaction gives the owners more time
	return renewed, err
}

// foundNoOwners reports whether err says that nothing was written, because too few of the members asked serve the key.
func foundNoOwners(err *replica.Error) bool {
	return err != nil && !err.MaybeApplied &&
		(err.Kind == replica.KindUnavailable || err.Kind == replica.KindNotOwner || err.Kind == replica.KindStaleRing)
}
