package entity

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/clientseries"
)

// This file decides what an entity forgets of its exactly-once calls.

// idClass says who has chosen a request id. A full log forgets calls of the class that takes the
// most room, so the calls of one class can't push out those of another.
type idClass uint8

// The numbers are stored, as indexes of dedupLog.Cutoffs.
const (
	singleID idClass = iota // chosen by the caller
	seriesID                // from a series of the Go client
	keyedID                 // from a series of a member, for an idempotency key
	idClasses
)

func classOf(id causal.RequestID) idClass {
	switch {
	case !id.IsInSeries():
		return singleID
	case clientseries.IsKeyed(id):
		return keyedID
	}
	return seriesID
}

// retention says how long an entity remembers calls.
type retention struct {
	// window is Limits.OnceWindow. A call with an idempotency key is kept for keyedWindow, if that
	// is longer.
	window, keyedWindow time.Duration
}

func (k retention) windowOf(class idClass) time.Duration {
	if class == keyedID {
		return max(k.window, k.keyedWindow)
	}
	return k.window
}

func (r *serviceRunner) retention() retention {
	k := retention{window: r.def.Limits.OnceWindow}
	if r.host.keyedWindow != nil {
		k.keyedWindow = r.host.keyedWindow()
	}
	if r.def.Kind == InMemory {
		k.keyedWindow = 0 // the entity is unloaded long before, and would take a retry for a new call
	}
	return k
}

// longestWindow returns the longest time for which any call in the log has to be remembered.
func (o dedupLog) longestWindow(k retention) time.Duration {
	longest := k.window
	for c := range o.entries {
		longest = max(longest, k.windowOf(classOf(c.request)))
	}
	return longest
}

// trimmed returns the log without the calls that it need not remember any more, and within its limits.
func (o dedupLog) trimmed(now int64, k retention) dedupLog {
	o.Resent = trimResent(o.Resent, now, k.window)
	if len(o.Calls)+len(o.Spent) == 0 {
		return o
	}
	t := newLogTrimmer(o)
	t.dropSuperseded()
	t.dropExpired(now, k)
	t.limitIDs()
	t.limitAnswers(onceBytesMax)
	return t.result()
}

// withAnswersUpTo returns the log without its oldest answers, so that the others take at most the given bytes.
func (o dedupLog) withAnswersUpTo(bytesMax int) dedupLog {
	t := newLogTrimmer(o)
	t.limitAnswers(bytesMax)
	return t.result()
}

func newLogTrimmer(o dedupLog) *logTrimmer {
	t := &logTrimmer{log: o, calls: make([]trimmedCall, 0, o.count())}
	for c := range o.entries {
		class := classOf(c.request)
		t.calls = append(t.calls, trimmedCall{
			request: c.request, user: c.user, at: c.unixMilli(), class: class, encoded: c.encoded,
		})
		t.ids[class]++
		t.bytes[class] += len(c.encoded)
	}
	return t
}

// logTrimmer removes calls from a dedupLog, and keeps its invariants.
type logTrimmer struct {
	log   dedupLog
	calls []trimmedCall
	// ids and bytes are what the calls of each class still take.
	ids, bytes classUsage
	hasChanged bool
}

type trimmedCall struct {
	request   causal.RequestID
	user      userHash
	at        int64  // the time in the id, in Unix milliseconds
	encoded   []byte // nil if the answer is dropped
	class     idClass
	isDropped bool
}

type classUsage [idClasses]int

func (u classUsage) total() int { return u[singleID] + u[seriesID] + u[keyedID] }

func (u classUsage) largest() idClass { return idClass(slices.Index(u[:], slices.Max(u[:]))) }

func (t *logTrimmer) dropAnswer(c *trimmedCall) {
	t.log.Cutoffs = t.log.cutoffs() // before Forgotten changes, from which they may follow
	t.log.Forgotten = max(t.log.Forgotten, c.at)
	t.bytes[c.class] -= len(c.encoded)
	t.hasChanged = true
	c.encoded = nil
}

func (t *logTrimmer) drop(c *trimmedCall) {
	t.dropAnswer(c)
	t.ids[c.class]--
	c.isDropped = true
}

// forget drops a call, and makes the log refuse all unknown ids of its class that are as old.
func (t *logTrimmer) forget(c *trimmedCall) {
	t.drop(c)
	t.log.Cutoffs[c.class] = max(t.log.Cutoffs[c.class], c.at)
}

func (t *logTrimmer) dropSuperseded() {
	latest := make(map[[6]byte]*trimmedCall)
	for i := range t.calls {
		c := &t.calls[i]
		if c.class == singleID {
			continue
		}
		name := clientseries.Name(c.request)
		switch other := latest[name]; {
		case other == nil:
		case c.request.Supersedes(other.request):
			t.drop(other)
		case other.request.Supersedes(c.request): // calls without an answer are listed first
			t.drop(c)
			continue
		}
		latest[name] = c
	}
}

func (t *logTrimmer) dropExpired(now int64, k retention) {
	for i := range t.calls {
		if c := &t.calls[i]; !c.isDropped && c.at <= now-k.windowOf(c.class).Milliseconds() {
			t.forget(c)
		}
	}
}

// limitIDs forgets calls by the times in their ids, and not in the order of their arrival. Otherwise
// one id from a clock that is ahead would move a cutoff into the future.
func (t *logTrimmer) limitIDs() {
	for t.ids.total() > onceCallsMax {
		class := t.ids.largest()
		var oldest *trimmedCall
		for i := range t.calls {
			if c := &t.calls[i]; !c.isDropped && c.class == class && (oldest == nil || c.at < oldest.at) {
				oldest = c
			}
		}
		t.forget(oldest)
	}
}

// limitAnswers drops the oldest answers, and keeps their ids.
func (t *logTrimmer) limitAnswers(bytesMax int) {
	for t.bytes.total() > bytesMax {
		class := t.bytes.largest()
		i := slices.IndexFunc(t.calls, func(c trimmedCall) bool { return c.encoded != nil && c.class == class })
		t.dropAnswer(&t.calls[i])
	}
}

func (t *logTrimmer) result() dedupLog {
	o := t.log
	if !t.hasChanged {
		return o
	}
	o.Calls = slices.Grow([]byte(nil), t.bytes.total())
	o.Users = nil
	o.Spent = nil
	for _, c := range t.calls {
		if c.encoded != nil {
			o.Calls = append(o.Calls, c.encoded...)
			o.Users = append(o.Users, c.user[:]...)
		} else if !c.isDropped {
			o.Spent = append(o.Spent, c.request[:]...)
		}
	}
	return o
}
