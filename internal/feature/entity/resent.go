package entity

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file makes the attempts of an at-least-once call harmless once the call was resent. The
// entity remembers the resent attempt, and gives its answer to every attempt that comes later.
// Exactly-once calls share the member's memory of recent answers.

const (
	// resentAnswerBytesMax bounds the answer that is remembered for a resent call. Only a third
	// attempt needs that answer.
	resentAnswerBytesMax = 1 << 10
	// resentBytesMax limits dedupLog.Resent. It allows for about 3,000 calls with short answers.
	resentBytesMax = 64 << 10
	// recentCallsMax and recentBytesMax limit the recentAnswers of one service.
	recentCallsMax = 4096
	recentBytesMax = 4 << 20
)

// isAtLeastOnce reports whether t is a client's call of an entity with at-least-once delivery.
func (t *queuedCall) isAtLeastOnce() bool {
	return t.Target == replica.TargetEntity && !t.Once && !t.AtMostOnce && t.visit == nil
}

// mayRunTwice reports whether t is an at-least-once call of which an earlier attempt may have run.
func (t *queuedCall) mayRunTwice() bool { return t.Resent && !t.Once }

// isAlwaysRemembered reports whether the entity remembers t even if it changes nothing.
func (t *queuedCall) isAlwaysRemembered() bool { return t.Resent || t.Once && !t.IsFirst }

// errNotResent answers a resent call of a Merging entity. Such an entity has no record in which it
// could find the earlier attempt, or stop it.
var errNotResent = errNotRemembered(
	"an earlier attempt may have run, and an entity whose state merges can't tell, so the call is not run again")

// callHash identifies the attempts of a call. The request id is not enough, because
// at-least-once delivery allows a caller to use one id for different calls.
type callHash [10]byte

func (t *queuedCall) hash() (h callHash) {
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(t.Request[:]) // a Digest never returns an error
	for _, part := range [...]string{t.User, t.Key, t.Method} {
		_, _ = d.WriteString(part)
		_, _ = d.WriteString("\x00")
	}
	_, _ = d.Write(t.Body)
	binary.BigEndian.PutUint64(h[:], d.Sum64())
	copy(h[8:], t.Request[14:])
	return h
}

// recall returns the answer that the log has for an earlier attempt of t. If it reports false
// without an error, t may run.
func (r *serviceRunner) recall(o dedupLog, t *queuedCall) (replica.CallAnswer, bool, error) {
	switch {
	case t.Once:
		answer, found, err := o.find(t.Request, r.host.latest(), r.retention())
		if found && o.isOfAnotherUser(t.Request, t.User) {
			return replica.CallAnswer{}, false, errAnotherUser
		}
		if err == errTooOld && t.IsFirst {
			err = errFirstTooOld
		}
		return r.orRecent(t, answer, found, err)
	case len(o.Resent) > 0 && t.isAtLeastOnce():
		answer, found, err := findResent(o.Resent, t.hash())
		return r.orRecent(t, answer, found, err)
	}
	return replica.CallAnswer{}, false, nil
}

// orRecent returns the result of a look-up in the log. If the log has dropped the answer, it returns
// the one in this member's memory, if there is one.
func (r *serviceRunner) orRecent(
	t *queuedCall, answer replica.CallAnswer, found bool, err error,
) (replica.CallAnswer, bool, error) {
	if err == errAnswerDropped {
		if recent, ok := r.recent.find(t); ok {
			return recent, true, nil
		}
	}
	return answer, found, err
}

// readAgain answers a repeated call of a Strict entity whose answer was too large to be remembered.
// That is possible if another run of its method changes nothing.
func (e *entity) readAgain(ctx context.Context, t *queuedCall, before entityRecord) (r callResult, err error) {
	r.answer, err = e.runMethod(ctx, t, before.Timers)
	if err == nil {
		r.next, err = e.outcome(before, r.answer.Failed)
	}
	if err == nil && !r.next.sameEntity(before) {
		err = errAnswerDropped
	}
	return r, err
}

// isUnwritable reports whether a write was refused for a reason that outlasts any retry, such as a
// full disk or a read-only bucket type.
func isUnwritable(err error) bool {
	return replica.KindOf(err) == replica.KindInvalid || replica.ReasonOf(err) == replica.ReasonDiskFull
}

// resentEntry encodes a resent call like an entry of dedupLog.Calls. In place of the request id, it
// has the cluster's time and the call's hash. So the caller's clock does not matter.
func (r *serviceRunner) resentEntry(t *queuedCall, a replica.CallAnswer) []byte {
	id := causal.NewRequestID(r.host.time().Latest, t.hash())
	if len(a.Code)+len(a.Body) > resentAnswerBytesMax {
		return append(id[:], entryWithoutAnswer, 0, 0)
	}
	return encodeCall(id, a)
}

// findResent looks a call up in a list of results of resentEntry.
func findResent(list []byte, h callHash) (replica.CallAnswer, bool, error) {
	for c, rest, ok := cutCall(list); ok; c, rest, ok = cutCall(rest) {
		if bytes.HasSuffix(c.request[:], h[:]) {
			answer, err := c.answer()
			return answer, true, err
		}
	}
	return replica.CallAnswer{}, false, nil
}

// trimResent drops the oldest entries of a list, until the rest is within the window and resentBytesMax.
func trimResent(list []byte, now int64, window time.Duration) []byte {
	for c, rest, ok := cutCall(list); ok; c, rest, ok = cutCall(rest) {
		if c.unixMilli() > now-window.Milliseconds() && len(list) <= resentBytesMax {
			return list
		}
		list = rest
	}
	return nil
}

// recentAnswers has the answers to a service's latest calls that the log may lack. If a
// member was only slow, the resent call reaches it after the first attempt, and need not run again.
// It is safe for concurrent use.
type recentAnswers struct {
	mu struct {
		sync.Mutex
		calls []recentAnswer // oldest first
		bytes int
	}
}

type recentAnswer struct {
	call   callHash
	answer replica.CallAnswer
}

func (r *recentAnswers) add(call callHash, answer replica.CallAnswer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.calls = append(r.mu.calls, recentAnswer{call, answer})
	r.mu.bytes += len(answer.Body)
	for len(r.mu.calls) > recentCallsMax || r.mu.bytes > recentBytesMax {
		r.mu.bytes -= len(r.mu.calls[0].answer.Body)
		r.mu.calls[0] = recentAnswer{}
		r.mu.calls = r.mu.calls[1:]
	}
}

// find returns the answer to an earlier attempt of t, if t is resent.
func (r *recentAnswers) find(t *queuedCall) (replica.CallAnswer, bool) {
	if !t.Resent {
		return replica.CallAnswer{}, false
	}
	call := t.hash()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, recent := range slices.Backward(r.mu.calls) {
		if recent.call == call {
			return recent.answer, true
		}
	}
	return replica.CallAnswer{}, false
}
