package vnode_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// TestRequestOnceLeavesLaterChanges: an attempt of an exactly-once request has no effect if another attempt took place
// and was replaced. So it does not replace what was written after the request was drawn.
func TestRequestOnceLeavesLaterChanges(t *testing.T) {
	b := newBench(t)
	assign := func(name string, requestTime time.Time, once bool) causal.Object {
		t.Helper()
		w := replica.Write{Key: testKey("k"), Value: []byte(name), Change: crdt.Assign, Once: once}
		w.Request = causal.NewRequestID(requestTime, [10]byte([]byte(name + "          ")[:10]))
		return object(t, b.step(request(name, replica.Coordinate{Write: w}))[name][0])
	}
	assign("before", b.now, false)
	b.now = b.now.Add(time.Second)
	requestTime := b.now
	b.now = b.now.Add(time.Second)
	if got := values(assign("once", requestTime, true)); got != "[once]" {
		t.Fatalf("there is %s", got)
	}
	b.now = b.now.Add(time.Second)
	assign("since", b.now, false)
	if got := values(assign("late", requestTime, true)); got != "[since late]" {
		t.Errorf("there is %s, want what was written since, too", got)
	}
	if got := values(assign("next", b.now, false)); got != "[next]" {
		t.Errorf("after a change that replaces all there is %s", got)
	}
}

// TestRequestsOnceAtOnce: a part that many exactly-once requests change at the same time keeps few siblings. Among them is
// the value that has to be shown if the newest attempt has no effect.
func TestRequestsOnceAtOnce(t *testing.T) {
	b := newBench(t)
	requestTime := b.now
	n := 0
	assign := func(value string, requestTime time.Time) string {
		t.Helper()
		n++
		b.now = b.now.Add(time.Second)
		w := replica.Write{Key: testKey("k"), Value: []byte(value), Change: crdt.Assign, Once: true}
		w.Request = causal.NewRequestID(requestTime, [10]byte{byte(n >> 8), byte(n)})
		return values(object(t, b.step(request("w", replica.Coordinate{Write: w, SiblingsMax: 10}))["w"][0]))
	}
	for range 200 {
		assign("many", requestTime)
	}
	assign("begun last", b.now)
	assign("newest", requestTime)
	if got := assign("late", requestTime); got != "[begun last newest late]" {
		t.Errorf("there is %s", got)
	}
	assign(string(crdt.Enabled), requestTime)
	for range 10 {
		assign(string(crdt.Disabled), requestTime)
	}
	if got := assign("late", requestTime); !strings.Contains(got, string(crdt.Enabled)) {
		t.Errorf("what enabled a flag is gone: there is %q", got)
	}
}

// TestRequestTimes tries request ids at both ends of the window, by the time of day.
func TestRequestTimes(t *testing.T) {
	b := newOwner(t)
	b.step(vnode.Clock{Behind: time.Hour})
	b.do(replica.BeginSession{})
	requestTime := func(d time.Duration) replica.Message { return setOnce(set("k", "v"), b.now.Add(time.Hour+d)) }
	b.refuses(replica.KindInvalid, requestTime(-window), requestTime(time.Minute+time.Millisecond))
	b.do(requestTime(-window + time.Millisecond))
	b.do(requestTime(time.Minute))
	b.step(vnode.Clock{}) // the clock goes back, so another owner may still take the request
	b.do(replica.BeginSession{})
	b.refuses(replica.KindNotOwner, requestTime(-window))
}

// TestIDsStayUntilAllOwnersClosedTheirTime checks the ids in a live key, which are bounded, and in a tombstone.
func TestIDsStayUntilAllOwnersClosedTheirTime(t *testing.T) {
	b := newOwner(t)
	b.config.OnceIDsMax = 1
	b.install()
	first := setOnce(set("k", "first"), b.now)
	b.do(set("k", "second", b.dot(first)))
	b.do(setOnce(set("gone", ""), b.now))
	b.shows(first, "[second]")
	b.noticed(vnode.NoticeRepeated, 1)
	twin := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: foreign(1), Once: true, Request: first.Write.Request})
	b.do(replica.Store{Key: testKey("k"), Object: causal.AppendObject(nil, twin)})
	b.noticed(vnode.NoticeTwin, 1)
	b.shows(get("k"), "[second]")
	b.exchanged(b.status().Seen, other, third)
	b.now = b.now.Add(window)
	for _, id := range []ring.MemberID{other, third} {
		b.equal("reaped", b.reap().Reaped, 0)
		b.refuses(replica.KindOverloaded, setOnce(set("k", "v"), b.now))
		b.do(set("k", "not exactly once"))
		b.exchanged(b.status().Seen, id)
	}
	b.equal("reaped", b.reap().Reaped, 1)
	b.do(setOnce(set("k", "v"), b.now))
}

// TestRequestOnceWinsOverAValueFromTheFuture: such a value looks newer than every request, so it is kept. It must not hide
// the writes that were made to replace it.
func TestRequestOnceWinsOverAValueFromTheFuture(t *testing.T) {
	b := newOwner(t)
	ahead := causal.Sibling{Dot: foreign(1), Time: causal.HLC(0).Next(b.now.Add(2 * time.Hour)), Value: []byte("ahead"), ValueSize: 5}
	b.do(replica.Store{Key: testKey("k"), Object: causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, ahead))})
	for _, value := range []string{"first", "second", "third"} {
		b.now = b.now.Add(time.Second)
		w := replica.Write{Key: testKey("k"), Value: []byte(value), Change: crdt.Assign, Once: true, Request: causal.NewRequestID(b.now, [10]byte{})}
		b.equal("the register", string(crdt.Latest(object(t, b.do(replica.Coordinate{Write: w})).Siblings)), value)
	}
	b.equal("the timestamp of another key", object(t, b.do(set("other", "v"))).Siblings[0].Time.Time().After(b.now), false)
}
