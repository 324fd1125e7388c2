package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode"
)

// TestExpiryByTheTimeOfDay: a machine's clock is set two hours ahead, and the executor is told so. A value that
// has an hour left is still there. The values to be deleted are those that had expired at the time that was
// asked for.
func TestExpiryByTheTimeOfDay(t *testing.T) {
	b := newBench(t)
	began := b.now
	k := counterPart(crdt.Part{})
	count := func() {
		b.ask(request("count", replica.Coordinate{Write: replica.Write{
			Key: k, Change: crdt.Increment, Value: crdt.AppendDelta(nil, 1), Expiry: began.Add(time.Hour).UnixMilli(),
			Context: causal.Context{},
		}}))
	}
	expired := func(by time.Time) int {
		return len(b.ask(request("expired", replica.Expired{By: by, Limit: 10})).(replica.ExpiredAnswer).Keys)
	}
	count()
	b.now = began.Add(2 * time.Hour)
	if n := expired(began); n != 0 {
		t.Errorf("%d values have expired by the time at which they were written", n)
	}
	if n := expired(began.Add(time.Hour)); n != 1 {
		t.Errorf("%d values have expired after an hour, want 1", n)
	}
	b.step(vnode.Clock{Behind: -2 * time.Hour})
	if n := expired(time.Time{}); n != 0 {
		t.Errorf("%d values have expired by a clock that is known to be ahead", n)
	}
	count()
	if got := b.total().Int64(); got != 2 {
		t.Errorf("the counter is at %d after two increments", got)
	}
}

// TestKeyExpiresWithItsLastValue checks the sweep and the list one millisecond before and at that time.
func TestKeyExpiresWithItsLastValue(t *testing.T) {
	b := newOwner(t)
	write := func(key string, after time.Duration) causal.Dot {
		m := set(key, "v")
		m.Write.Expiry = b.now.Add(after).UnixMilli()
		return b.dot(m)
	}
	write("a", time.Hour)
	last := write("a", time.Minute)
	write("b", time.Hour)
	isListed := func() bool {
		return b.do(replica.List{Type: "default", Bucket: "b"}).(replica.ListAnswer).Entries[0].Live
	}
	b.step(vnode.Clock{Behind: time.Hour - time.Millisecond})
	b.answers(replica.Expired{Limit: 1}, replica.ExpiredAnswer{})
	b.equal("listed", isListed(), true)
	b.step(vnode.Clock{Behind: time.Hour})
	first := b.do(replica.Expired{Limit: 1}).(replica.ExpiredAnswer)
	b.equal("the first page", []any{first.Keys, first.Contexts, first.Largest > 0}, []any{[]replica.Key{testKey("a")}, []causal.Vector{covering(last)}, true})
	second := b.do(replica.Expired{Limit: 1, From: first.Next}).(replica.ExpiredAnswer)
	b.equal("the last page", []any{second.Keys, second.Next}, []any{[]replica.Key{testKey("b")}, ""})
	b.equal("listed", isListed(), false)
	b.corrupt(diskKey(testKey("a")))
	b.equal("beside a corrupt key", b.do(replica.Expired{Limit: 9}).(replica.ExpiredAnswer).Keys, []replica.Key{testKey("b")})
}

// TestExpiredCounterBeginsAtZero increments a counter that has expired and was not swept yet.
func TestExpiredCounterBeginsAtZero(t *testing.T) {
	b := newOwner(t)
	b.do(replica.Coordinate{Write: replica.Write{Key: counterPart(crdt.Part{}), Change: crdt.Increment, Value: crdt.AppendDelta(nil, 5), Expiry: 1}})
	b.increment(2, false)
	b.equal("value", b.total(), 2)
}
