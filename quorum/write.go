package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// NewWrite returns the op that carries out a write which a client, or another member, sent to the member
// v.Self. It decides which member coordinates the write:
//
//   - An owner coordinates it, or has another owner do so if its own vnode can't ([ownerWrite]).
//   - Any other member forwards it to an owner ([Forward]).
//   - If no owner is up and the write is sloppy, the first fallback that is up coordinates it.
//   - A write to a strict key goes to the first owner that is up ([forwardStrict]).
//
// If the owners change before the write has had an effect, the member that got it from the client
// begins again ([ringFollower]).
//
// The argument forwarded is true if the write came from another member. If this member can't
// coordinate such a write, it returns an error, and the sender tries the next member. The write is
// forwarded a second time only if the key would grow beyond this owner's share of the size limits
// (see large.go).
//
// A member that is not an owner coordinates a forwarded sloppy write as a fallback. It refuses any
// other forwarded write: such writes go only to owners, so the sender must have mistaken this
// member for one.
func NewWrite(v View, w replica.Write, forwarded bool) Op {
	return new(Workspace).NewWrite(v, w, forwarded)
}

// NewWrite is like the function [NewWrite], but reuses the memory of ws.
func (ws *Workspace) NewWrite(v View, w replica.Write, forwarded bool) Op {
	if w.Once && !v.Quorums.Linearizable && w.Request.IsInSeries() {
		// A key remembers a sequential request id (see causal.NewSeries) only briefly, and could not
		// recognise a late duplicate. So never send the write twice.
		w.AtMostOnce = true
	}
	if forwarded {
		return newForwardedWrite(v, w)
	}
	op := occupy(&ws.write, &ws.isWriting)
	op.write = w
	op.ringFollower = ringFollower{view: v, typeName: w.Key.Type, factory: op, attempt: newAttempt(v, w, &op.first)}
	return op
}

// clientWrite is the op of a write at the member that received it from the client.
type clientWrite struct {
	ringFollower
	write replica.Write
	first ownerWrite // inline storage for the first attempt
}

func (w *clientWrite) newAttempt(v View) Op { return newAttempt(v, w.write, new(ownerWrite)) }

// newAttempt returns the op for a client's write under the ring of v. It may build the op in buf, which must be zero.
func newAttempt(v View, w replica.Write, buf *ownerWrite) Op {
	switch {
	case v.Quorums.Linearizable:
		return forwardStrict(v, w)
	case v.slotOf(v.Self) >= 0:
		buf.put.init(v, w)
		return buf
	case v.firstFallback():
		return NewPut(v, w)
	}
	return NewForward(v, w)
}

func newForwardedWrite(v View, w replica.Write) Op {
	switch isOwner := v.slotOf(v.Self) >= 0; {
	case isOwner && v.Quorums.Linearizable:
		return newStrictWrite(v, w)
	case w.IfExists && !v.Quorums.Linearizable: // only members of releases up to 0.8 forward this
		return refusedOp{replica.Invalid("bucket_type",
			"%q is not strict, so a write can't require that its key has a value: use a strict bucket type", w.Key.Type)}
	case isOwner, v.Quorums.Sloppy:
		return NewPut(v, w)
	}
	return refusedOp{
		replica.Errorf(replica.KindNotOwner, "member %v owns no slot of partition %d in its ring %v",
			v.Self, v.Partition, v.Epoch),
	}
}

// firstFallback reports whether the request is sloppy, no owner is up, and this member is the first
// fallback that is up.
func (v *View) firstFallback() bool {
	if !v.Quorums.Sloppy || slices.ContainsFunc(v.Owners, isUp) {
		return false
	}
	i := slices.IndexFunc(v.Fallbacks, isUp)
	return i >= 0 && v.Fallbacks[i].ID == v.Self
}

// ownerWrite is a write that an owner coordinates. The owner's vnode may refuse the write, because
// its disk fails or its replica slot is moving to another member. The owner then forwards the write to
// another owner.
type ownerWrite struct {
	put     Put
	forward *Forward // nil until the put is refused
}

// Step implements Op.
func (w *ownerWrite) Step(now time.Time, e replica.Event) Effects {
	if w.forward != nil {
		return w.forward.stepPart(now, e, forwardSeqs)
	}
	fx := w.put.Step(now, e)
	if fx.Result == nil || !w.anotherMay(fx.Result.Err) {
		return fx
	}
	// The put wrote nothing, so it waits for no acknowledgement and need not be stepped any more.
	others := w.put.view
	others.Owners = slices.DeleteFunc(slices.Clone(others.Owners), func(c Candidate) bool {
		return c.ID == others.Self
	})
	if !others.isOutOfService(others.Self, fx.Result.Err) {
		others.Fallbacks = nil
	}
	w.forward = NewForward(others, w.put.write)
	return w.forward.stepPart(now, replica.Begin{}, forwardSeqs)
}

// anotherMay reports whether the put's error says that nothing was written, and that another owner may take the write.
func (w *ownerWrite) anotherMay(err *replica.Error) bool {
	if err == nil || err.MaybeApplied {
		return false
	}
	switch err.Kind {
	case replica.KindStorage, replica.KindCorrupt, replica.KindNotOwner:
		return true
	case replica.KindOverloaded:
		return err.RetryAfter == replica.AskAgain // the vnode has to verify its records first
	case replica.KindStaleRing:
		return w.put.view.latest == nil // otherwise the ringFollower looks for the new owners
	}
	return false
}

// refusedOp is the op of a request that this member refuses.
type refusedOp struct{ err *replica.Error }

// Step implements Op.
func (r refusedOp) Step(time.Time, replica.Event) Effects {
	return ended(Result{Err: r.err})
}
