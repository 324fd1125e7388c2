package quorum

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// stepPreRead passes e to the quorum read that precedes the write. When the read ends, it checks
// the write's condition against the result.
func (p *Put) stepPreRead(now time.Time, e replica.Event, fx *Effects) {
	if p.preRead == nil {
		p.begin(now, fx)
		return
	}
	if answer, ok := e.(replica.Answer); ok {
		p.wait.recordAnswer(answer.Message)
	}
	*fx = p.preRead.Step(now, e)
	found := fx.Result
	fx.Result = nil
	fx.Finished = false
	if found == nil {
		return
	}
	refusal := p.wait.refusal
	p.wait = ringWait{}
	w := &p.coordinate.Write
	if found.Err != nil && p.maySkipPreRead() {
		// The read failed, for example because too few members answered. The vnode still takes the
		// write if it has all the values that the context names.
		p.begin(now, fx)
		return
	}
	if found.Err != nil {
		if refusal != nil && found.Err.Kind == replica.KindUnavailable {
			// Report that ownership has changed. If another member forwarded the write, it then
			// tries the next owner and looks for a newer ring.
			found.Err.Kind = refusal.Kind
		}
		p.finish(fx, Result{Err: found.Err})
		fx.Finished = true
		return
	}
	if err := p.checkCondition(now, found.Object); err != nil {
		p.finish(fx, Result{Err: err})
		fx.Finished = true
		return
	}
	deletesNothing := w.Delete && !w.Resent && !found.Object.Live()
	if deletesNothing && found.Object.Context.Dominates(w.Context.Dots()) && p.preRead.repair.got >= p.view.Quorums.W {
		// There is no value to delete, and W owners know that. These owners also know every write
		// in the client's context. That matters: a write that they lacked could still arrive as a
		// hint, and only a tombstone would stop it.
		p.finish(fx, Result{Context: ClientContext(found.Context, found.Object)})
		fx.Finished = true
		return
	}
	if len(w.Context.Own) > 0 {
		// The write must replace the single writes that Context.Own names, and the vnode can
		// replace only writes that it holds. So pass it the object that was read. Adding their dots to
		// the version vector instead would wrongly cover all earlier writes of the same actor too.
		p.coordinate.Known = causal.AppendObject(nil, found.Object)
	}
	p.begin(now, fx)
}

// maySkipPreRead reports whether the write goes on if the read before it fails. That needs a write
// which reads only for its own dots. It must be sloppy, or have a shortened context and need no
// majority: with the whole context, it would not have read at all.
func (p *Put) maySkipPreRead() bool {
	w, q := &p.coordinate.Write, p.view.Quorums
	if w.HasCondition() || w.Resent || w.Context.Empty() {
		return false
	}
	return q.Sloppy || (len(w.Context.Seen) == 0 && q.W <= len(p.view.Owners)/2)
}

// checkCondition checks the write's condition against o, the object that a majority returned. For
// if_absent and for a delete without a context, it adds o's context to that of the write. Values
// that a read would not show don't count.
func (p *Put) checkCondition(now time.Time, o causal.Object) *replica.Error {
	w := &p.coordinate.Write
	if w.Delete && w.Context.Empty() {
		// A delete without a context deletes everything that was read. That applies even if an earlier
		// attempt of the delete was applied (checked below), because some owners may still have the
		// values.
		w.Context.Seen = o.Context
		return nil
	}
	if _, ok := o.HasRequest(w.Request); ok || o.IsSpent(w.Request) {
		// An earlier attempt of this write was applied, so the condition held.
		return nil
	}
	if w.Resent {
		if err := checkResent(w, o, p.view.timeReached(now)); err != nil {
			return err
		}
	}
	hasExpired := o.WithoutTombstones().HasExpired(p.view.timeReached(now)) && !w.IsSweep()
	if err := CheckCondition(w, o, p.view.shown(o, now), hasExpired); err != nil {
		return err
	}
	if w.IfAbsent {
		w.Context.Seen = w.Context.Seen.Join(o.Context)
	}
	if w.HasCondition() {
		p.coordinate.Conditional = true
		p.coordinate.Expect = o.Context
	}
	return nil
}

// CheckCondition returns an error if the condition of w does not hold for o, the stored object of
// an eventually consistent key. The argument shown is o as a client would see it, and hasExpired is
// true if the values of o count as expired.
func CheckCondition(w *replica.Write, o, shown causal.Object, hasExpired bool) *replica.Error {
	if w.IfAbsent && shown.Live() {
		return replica.Errorf(replica.KindPrecondition, "if_absent: the key already has a value")
	}
	if w.IfMatch {
		if len(o.Siblings) == 0 {
			return replica.Errorf(replica.KindPrecondition,
				"if_match: the values that the context covers no longer exist")
		}
		for _, s := range o.Siblings {
			if !w.Context.Covers(s.Dot) {
				return replica.Errorf(replica.KindPrecondition,
					"if_match: the key was written since the context was read")
			}
		}
		if !shown.Live() && hasExpired {
			return replica.Errorf(replica.KindPrecondition, "if_match: the values that the context covers have expired")
		}
	}
	return nil
}
