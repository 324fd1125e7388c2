package sim

import (
	"encoding/binary"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// majority are the options of requests that a majority of the owners has to answer, whatever the
// defaults of the bucket type are.
var majority = replica.Options{R: replica.Quorum, W: replica.Quorum, Sloppy: replica.Off}

// newRequestID returns the id of an exactly-once request that begins now.
func (w *world) newRequestID() causal.RequestID {
	var random [10]byte
	binary.BigEndian.PutUint64(random[:], w.rng.Uint64())
	return causal.NewRequestID(w.now, random)
}

// request calls begin with a member that knows the bucket type. It calls done exactly once: with
// the result, or with KindUnknown if none came in time.
func (w *world) request(
	typeName string, begin func(m *member, deadline time.Time, answer func(quorum.Result)), done func(quorum.Result),
) {
	w.requestWithin(opTimeout, typeName, begin, done)
}

// requestWithin is request with another timeout.
func (w *world) requestWithin(
	timeout time.Duration,
	typeName string,
	begin func(m *member, deadline time.Time, answer func(quorum.Result)),
	done func(quorum.Result),
) {
	heard := false
	hear := func(r quorum.Result) {
		if !heard {
			heard = true
			done(r)
		}
	}
	w.after(timeout+50*time.Millisecond, func() {
		hear(quorum.Result{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}})
	})
	able := w.where(func(m *member) bool { return m.serving() && m.knows(typeName) })
	if len(able) == 0 {
		return
	}
	m := able[w.rng.IntN(len(able))]
	if w.hasBatches() && w.chance(75) {
		m = able[0]
	}
	m.later(w.upTo(time.Millisecond), func() {
		if m.knows(typeName) { // a recovery may have dropped it meanwhile
			begin(m, w.now.Add(timeout), func(r quorum.Result) {
				w.after(w.upTo(time.Millisecond), func() { hear(r) })
			})
		}
	})
}

// knows reports whether the member's cluster state has a bucket type.
func (m *member) knows(typeName string) bool {
	_, ok := m.state.BucketTypes[typeName]
	return ok
}

// get reads a key from a majority of its owners.
func (w *world) get(k replica.Key, done func(quorum.Result)) {
	w.request(k.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		v := m.view(k, majority, deadline)
		m.launch(quorum.NewGet(v, k), v, answer)
	}, done)
}

// isRefusal reports whether err tells the client that its write was certainly not applied.
func isRefusal(err *replica.Error) bool {
	return err != nil && !err.MaybeApplied && err.Kind != replica.KindUnknown
}

// sendWrite sends a write to some member, and never again. Some of these writes are at most once,
// which forbids members to repeat them too.
func (w *world) sendWrite(write replica.Write, done func(quorum.Result)) {
	write.Request, write.AtMostOnce = w.newRequestID(), w.chance(10)
	w.request(write.Key.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		w.log("%q is sent to %s", write.Key, m.name)
		m.write(write, deadline, false, answer)
	}, done)
}

// resendAfter is the shortest time for which the Go client waits before it resends a write.
const resendAfter = 50 * time.Millisecond

// resendWrite sends a write as the Go client does. If the first attempt has no outcome in time, a
// second one with the option resent follows. Success of that attempt is an acknowledgement, though
// the first may still be on its way.
func (w *world) resendWrite(write replica.Write, done func(quorum.Result)) {
	write.Request = w.newRequestID()
	send := func(write replica.Write, then func(quorum.Result)) {
		w.request(write.Key.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
			w.log("%q is sent to %s, resent: %v", write.Key, m.name, write.Resent)
			m.write(write, deadline, false, answer)
		}, then)
	}
	var first *quorum.Result
	isResent, isFirstDecisive := false, false
	send(write, func(r quorum.Result) {
		first = &r
		hasOutcome := r.Err == nil || isRefusal(r.Err)
		if isFirstDecisive || (!isResent && hasOutcome) {
			isFirstDecisive = true
			done(r)
		}
	})
	w.after(resendAfter+w.upTo(resendAfter), func() {
		if isFirstDecisive {
			return
		}
		isResent = true
		write.Once = true
		write.Resent = true
		send(write, func(r quorum.Result) {
			switch {
			case !isRefusal(r.Err):
				w.reach("write resent")
				done(r)
			case first != nil:
				done(*first)
			default:
				isFirstDecisive = true
			}
		})
	})
}

// attemptWrite sends a write to some member. One answer in five is lost, so that applied writes are retried.
func (w *world) attemptWrite(write replica.Write, done func(quorum.Result)) {
	w.request(write.Key.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		m.write(write, deadline, false, func(r quorum.Result) {
			if !w.chance(20) {
				answer(r)
			}
		})
	}, done)
}

// writeOnce writes to a majority of the owners with exactly-once delivery. It tries until the write
// is acknowledged, or its request has expired. In the second case, done gets an error, and nobody
// can tell whether the write counts.
func (w *world) writeOnce(write replica.Write, done func(quorum.Result)) {
	write.Request = w.newRequestID()
	write.Once = true
	write.Options = majority
	var attempt func()
	attempt = func() {
		w.attemptWrite(write, func(r quorum.Result) {
			if r.Err == nil || r.Err.Kind == replica.KindInvalid || w.settled {
				done(r)
				return
			}
			w.after(w.upTo(300*time.Millisecond), attempt)
		})
	}
	attempt()
}
