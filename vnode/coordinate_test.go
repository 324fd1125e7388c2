package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

func TestSiblingsAndContext(t *testing.T) {
	b := newBench(t)
	b.step(put("1", "k", "x", nil))
	got := b.step(put("2", "k", "y", nil))
	o := object(t, got["2"][0])
	if values(o) != "[x y]" {
		t.Fatalf("two writes without a context: %v", values(o))
	}
	got = b.step(put("3", "k", "z", o.Context))
	if o := object(t, got["3"][0]); values(o) != "[z]" {
		t.Fatalf("a write with the context of both: %v", values(o))
	}
}

// TestOwnWriteThatIsElsewhereIsReplaced: a client replaces its own write, which this vnode has not merged yet. An earlier
// write of the same actor, which the client did not see, stays.
func TestOwnWriteThatIsElsewhereIsReplaced(t *testing.T) {
	b := newBench(t)
	other, mine := causal.Dot{Actor: 900, Counter: 4}, causal.Dot{Actor: 900, Counter: 5}
	var known causal.Object
	for _, s := range []causal.Sibling{{Dot: other, Value: []byte("other"), ValueSize: 5}, {Dot: mine, Value: []byte("mine"), ValueSize: 4}} {
		known = causal.Write(known, causal.Context{}, s)
	}
	w := put("put", "k", "next", nil)
	m := w.Envelope.Message.(replica.Coordinate)
	m.Write.Context.Own, m.Known = causal.Vector{causal.Entry(mine)}, causal.AppendObject(nil, known)
	w.Envelope.Message = m
	if got := values(object(t, b.step(w)["put"][0])); got != "[other next]" {
		t.Errorf("after the write there is %s", got)
	}
	b.step(request("late", replica.Store{Key: testKey("k"), Object: causal.AppendObject(nil, known)}))
	b.sync()
	if got := values(object(t, b.step(read("read", "k"))["read"][0])); got != "[other next]" {
		t.Errorf("once the replaced write has arrived, there is %s", got)
	}
}

func TestPutReplacesTombstones(t *testing.T) {
	b := newBench(t)
	o := object(t, b.step(put("1", "k", "x", nil))["1"][0])
	gone := put("2", "k", "", o.Context)
	m := gone.Envelope.Message.(replica.Coordinate)
	m.Write.Delete, m.Write.Value = true, nil
	gone.Envelope.Message = m
	if o = object(t, b.step(gone)["2"][0]); !o.IsTombstone() {
		t.Fatalf("after the delete: %v", values(o))
	}
	again := object(t, b.step(put("3", "k", "y", nil))["3"][0])
	if values(again) != "[y]" || !again.Context.Dominates(o.Context) {
		t.Fatalf("re-created without a context: %v of %v", values(again), again.Context)
	}
}

func TestLimits(t *testing.T) {
	b := newBench(t)
	for i := range 3 {
		r := put(fmt.Sprint(i), "k", "v", nil)
		m := r.Envelope.Message.(replica.Coordinate)
		m.SiblingsMax = 2
		r.Envelope.Message = m
		got := b.step(r)[fmt.Sprint(i)][0]
		if f, failed := got.(replica.Failure); failed != (i == 2) || (failed && f.Err.Kind != replica.KindInvalid) {
			t.Fatalf("write %d: %#v", i, got)
		}
	}
}

func TestConditionThatLostItsRace(t *testing.T) {
	b := newBench(t)
	o := object(t, b.step(put("1", "k", "x", nil))["1"][0])
	b.step(put("2", "k", "y", nil))
	r := put("3", "k", "z", o.Context)
	m := r.Envelope.Message.(replica.Coordinate)
	m.Conditional, m.Expect = true, o.Context
	r.Envelope.Message = m
	if f, ok := b.step(r)["3"][0].(replica.Failure); !ok || f.Err.Kind != replica.KindAborted {
		t.Fatalf("%#v", f)
	}
}

// TestLimitsCountWhatOthersHold: the limits count what this vnode and the other owners hold of a key. If the
// vnode may not decide alone, it writes nothing and says so.
func TestLimitsCountWhatOthersHold(t *testing.T) {
	b := newBench(t)
	writes := 0
	ask := func(context causal.Vector, change func(*replica.Coordinate)) replica.Message {
		writes++
		name := fmt.Sprint(writes)
		r := put(name, "k", "v", context)
		m := r.Envelope.Message.(replica.Coordinate)
		change(&m)
		r.Envelope.Message = m
		return b.step(r)[name][0]
	}
	unbound := func(*replica.Coordinate) {}
	first := object(t, ask(nil, unbound))
	ask(nil, unbound)
	alone := func(m *replica.Coordinate) { m.SiblingsMax, m.AskAbove.Siblings = 4, 2 }
	if got := ask(nil, alone); got != (replica.AskOthers{}) {
		t.Fatalf("a third sibling, where two are to be decided alone: %#v", got)
	}
	other := causal.Sibling{Dot: causal.Dot{Actor: 9, Counter: 1}, Apart: true, ValueSize: 5}
	elsewhere := func(m *replica.Coordinate) {
		m.SiblingsMax, m.HeldByOthers = 3, []causal.Object{{Context: causal.Vector{{Actor: 9, Counter: 1}}, Siblings: []causal.Sibling{other}}}
	}
	if f, ok := ask(nil, elsewhere).(replica.Failure); !ok || f.Err.Kind != replica.KindInvalid {
		t.Fatalf("a fourth sibling of three, one of them elsewhere: %#v", f)
	}
	if held := object(t, ask(nil, func(m *replica.Coordinate) { m.SiblingsMax = 3 })); len(held.Siblings) != 3 {
		t.Fatalf("what was refused left something: %d siblings", len(held.Siblings))
	}
	// Two sides of a cut network may leave a key above its limit. Clients can make it smaller again.
	full := func(m *replica.Coordinate) { m.SiblingsMax = 2 }
	if held := object(t, ask(first.Context, full)); len(held.Siblings) != 3 {
		t.Fatalf("a write that replaces one sibling of three, above the limit, left %d", len(held.Siblings))
	}
}

// inBothRoles runs a test of writes for an owner and for a fallback.
func inBothRoles(t *testing.T, test func(b *bench, as func(replica.Message) replica.Message)) {
	t.Run("owner", func(t *testing.T) { test(newOwner(t), func(m replica.Message) replica.Message { return m }) })
	t.Run("fallback", func(t *testing.T) { test(newOutsider(t), func(m replica.Message) replica.Message { return hinted{m} }) })
}

// TestAllPartsOrNone refuses the second part of a write. The first part must not be stored.
func TestAllPartsOrNone(t *testing.T) {
	inBothRoles(t, func(b *bench, as func(replica.Message) replica.Message) {
		b.do(as(set("b", "old")))
		m := setBoth(set("a", "x"), set("b", "y"))
		m.SiblingsMax, m.Write.Request = 1, causal.RequestID{1}
		b.refuses(replica.KindInvalid, as(m))
		b.shows(as(get("a")), "none")
		m.SiblingsMax = 2
		for range 2 {
			also := b.do(as(m)).(replica.Prepared).Also
			b.equal("other parts", also, []replica.Item{{Key: testKey("b"), Object: b.do(as(get("b"))).(replica.ReadAnswer).Object}})
			b.shows(as(get("a")), "[x]")
			b.shows(as(get("b")), "[old y]")
		}
		parts := storeBoth(replicated("c", "x", foreign(1)), replicated("d", "y", foreign(2)))
		b.answers(as(parts), replica.StoreAnswer{Durable: true, Changed: true})
		b.answers(as(parts), replica.StoreAnswer{Durable: true})
		parts.Key = testKey("e") // only the first part is new
		b.answers(as(parts), replica.StoreAnswer{Durable: true, Changed: true})
		b.shows(as(get("c")), "[x]")
		b.shows(as(get("d")), "[y]")
	})
}

// TestSiblingHasAllFieldsOfItsWrite checks the answers to a write, to its retry and to a read.
func TestSiblingHasAllFieldsOfItsWrite(t *testing.T) {
	inBothRoles(t, func(b *bench, as func(replica.Message) replica.Message) {
		m := set("k", largeValue)
		w := &m.Write
		w.ContentType, w.Meta, w.Expiry, w.Request = "text/plain", []causal.Meta{{Key: "a", Value: "b"}}, 77, causal.RequestID{1}
		want := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{
			Dot: b.dot(as(m)), Value: w.Value, ValueSize: len(w.Value), ContentType: w.ContentType, Meta: w.Meta,
			Time: causal.HLC(0).Next(b.now), Expiry: w.Expiry, Request: w.Request,
		})
		b.crash()
		b.equal("retry", object(b.t, b.do(as(m))), want)
		b.equal("dot of the retry", b.dot(as(m)), want.Siblings[0].Dot)
		b.equal("read", object(b.t, b.do(as(get("k")))), want)
		head := b.do(as(replica.Read{Key: w.Key})).(replica.ReadAnswer)
		b.equal("head", head, replica.ReadAnswer{Context: want.Context, Digest: want.Digest(), Seen: head.Seen})
	})
}

// TestByteLimits tries each limit of a key's size at its boundary.
func TestByteLimits(t *testing.T) {
	inBothRoles(t, func(b *bench, as func(replica.Message) replica.Message) {
		limited := func(m replica.Coordinate, most, alone int) replica.Message {
			m.ObjectBytesMax, m.AskAbove.Bytes = most, alone
			return as(m)
		}
		first := b.dot(limited(set("k", largeValue), 1, 1)) // a single value is not limited
		b.refuses(replica.KindInvalid, limited(set("k", "xy"), 101, 1))
		b.answers(limited(set("k", "xy"), 102, 101), replica.AskOthers{})
		b.dot(limited(set("k", "xy"), 102, 102))
		b.dot(limited(set("k", largeValue, first), 1, 1)) // no larger than before
	})
}

// TestWritesWithoutAContext checks which writes replace values that their client has not read.
func TestWritesWithoutAContext(t *testing.T) {
	inBothRoles(t, func(b *bench, as func(replica.Message) replica.Message) {
		m := set("k", "x")
		m.Known = replicated("k", "known", foreign(1)).Object
		b.shows(as(m), "[known x]")
		m = set("k", "")
		m.Write.Change = crdt.Assign
		b.shows(as(m), "[known x ]")
		m = set("k", "last")
		m.LastWriteWins = true
		m.Conditional, m.Expect = true, object(b.t, b.do(as(get("k")))).Context // a condition that holds
		b.shows(as(m), "[last]")
	})
}
