package vnode_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

func TestLargeValuesAreKeptApart(t *testing.T) {
	b := newBench(t)
	large := make([]byte, 1000)
	for i := range large {
		large[i] = byte(i)
	}
	b.step(put("1", "k", string(large), nil))
	o := object(t, b.step(put("2", "k", "small", nil))["2"][0])
	if len(o.Siblings) != 2 || string(o.Siblings[0].Value) != string(large) {
		t.Fatal("the object for the other owners lacks the large value")
	}
	before := b.diskBytes()
	b.step(put("3", "k", "one", o.Context))
	b.sync()
	b.sync()
	b.sync()
	if got := b.step(read("r", "k")); values(object(t, got["r"][0])) != "[one]" {
		t.Fatalf("%v", got)
	}
	if after := b.diskBytes(); after >= before-len(large)/2 {
		t.Fatalf("the replaced value is still there: %d bytes before, %d after", before, after)
	}
}

func (b *bench) diskBytes() int {
	n := 0
	if err := b.disk.Scan(nil, []byte{0xff, 0xff}, func(k, v []byte) bool { n += len(k) + len(v); return true }); err != nil {
		b.t.Fatal(err)
	}
	return n
}

func TestReadErrorIsNotNotFound(t *testing.T) {
	b := newBench(t)
	first := object(t, b.step(put("1", "k", "x", nil))["1"][0]).Siblings[0].Dot
	b.sync()
	b.disk.FailReads(func([]byte) bool { return true }, errors.New("input/output error"))
	got := b.step(read("r", "k"), put("w", "k", "y", nil), request("s", replica.Store{Key: testKey("k"), Object: causal.AppendObject(nil, causal.Object{})}))
	for name, m := range got {
		f, ok := m[0].(replica.Failure)
		if !ok || f.Err.Kind != replica.KindStorage {
			t.Errorf("%s: %#v", name, m)
		}
	}
	b.disk.FailReads(nil, nil)
	if f, ok := b.step(read("soon", "k"))["soon"][0].(replica.Failure); !ok || f.Err.Kind != replica.KindStorage {
		t.Fatal("the vnode serves right after its disk failed")
	}
	if !hasNotice(b.notices, vnode.NoticeVnodeFailed) {
		t.Fatal("nobody was told that the vnode does not serve")
	}
	b.now = b.now.Add(10 * time.Second)
	next := object(t, b.step(put("2", "j", "y", nil))["2"][0]).Siblings[0].Dot
	if !hasNotice(b.notices, vnode.NoticeVnodeServes) {
		t.Fatal("nobody was told that the vnode serves again")
	}
	if next.Actor == first.Actor {
		t.Fatal("the actor went on after the disk failed")
	}
}

// noIndexes is a disk that only returns objects, and an error for everything else.
type noIndexes struct{ storage.Reader }

func (r noIndexes) Get(key []byte) ([]byte, error) {
	if storage.IsDataKey(key) {
		return r.Reader.Get(key)
	}
	return nil, errors.New("input/output error")
}

// TestWriteThatWasHalfSaved: the disk fails when one part of a write is in the batch already. The answer says that the
// write may have been applied.
func TestWriteThatWasHalfSaved(t *testing.T) {
	b := newBench(t)
	written := b.step(put("1", "b", "x", nil))["1"][0].(replica.Prepared)
	b.sync()
	gone := put("2", "b", "", causal.Vector{}.With(written.Dot))
	m := gone.Envelope.Message.(replica.Coordinate)
	m.Write.Delete, m.Write.Value = true, nil
	gone.Envelope.Message = m
	b.step(gone)
	b.sync()
	for also, maybe := range map[string]bool{"b": true, "": false} {
		r := put("w", "a"+also, "y", nil)
		if also == "" {
			r = put("w", "b", "y", nil)
		} else {
			m := r.Envelope.Message.(replica.Coordinate)
			m.Write.Also = []replica.Write{{Key: testKey(also), Value: []byte("z")}}
			r.Envelope.Message = m
		}
		b.reader = noIndexes{b.disk}
		answer := b.step(r)["w"][0]
		f, ok := answer.(replica.Failure)
		if !ok || f.Err.MaybeApplied != maybe || f.Err.Kind != replica.KindStorage {
			t.Errorf("%d parts: %T %v", 1+len(also), answer, f.Err)
		}
		b.now = b.now.Add(time.Minute)
	}
}

// TestStoreWithoutValues: a vnode takes an object without the values that it has, and refuses one that leaves
// out a value that it lacks.
func TestStoreWithoutValues(t *testing.T) {
	large := strings.Repeat("v", 1000)
	lean := func(name string, context causal.Vector) vnode.Request {
		r := put(name, "k", large, context)
		m := r.Envelope.Message.(replica.Coordinate)
		m.MayOmitValues = true
		r.Envelope.Message = m
		return r
	}
	from, to := newBench(t), newBench(t)
	first := from.step(lean("1", nil))["1"][0].(replica.Prepared)
	second := from.step(lean("2", nil))["2"][0].(replica.Prepared)
	if first.OmitsValues || !second.OmitsValues || len(second.Object) > len(large)*3/2 {
		t.Fatalf("the second of two large writes is sent with %d bytes", len(second.Object))
	}
	store := func(p replica.Prepared) replica.StoreAnswer {
		answers := to.step(request("s", replica.Store{Key: testKey("k"), Object: p.Object, OmitsValues: p.OmitsValues}))["s"]
		if len(answers) == 0 {
			answers = to.sync()["s"]
		}
		return answers[0].(replica.StoreAnswer)
	}
	if a := store(second); !a.LacksValue || a.Durable {
		t.Fatalf("without the first value: %+v", a)
	}
	if a := store(first); !a.Changed {
		t.Fatalf("the first: %+v", a)
	}
	if a := store(second); a.LacksValue || !a.Changed || !a.Durable {
		t.Fatalf("with the first value: %+v", a)
	}
	for _, s := range object(t, to.step(read("r", "k"))["r"][0]).Siblings {
		if string(s.Value) != large {
			t.Errorf("sibling %v has %d bytes", s.Dot, len(s.Value))
		}
	}
}

// TestLateObjectsAtAnOwner sends objects with a sibling that the owner knows to be replaced, by its seen or by its context.
func TestLateObjectsAtAnOwner(t *testing.T) {
	b := newOwner(t)
	b.exchanged(covering(foreign(1)), other)
	old, _ := causal.DecodeObject(replicated("k", "old", foreign(1)).Object)
	for i, o := range []causal.Object{old, old.Header()} {
		o = causal.Write(o, causal.Context{}, causal.Sibling{Dot: foreign(causal.Actor(2 + i)), Value: []byte("v"), ValueSize: 1})
		b.do(replica.Store{Key: testKey("k"), Object: causal.AppendObject(nil, o)})
		b.shows(get("k"), []string{"[v]", "[v v]"}[i])
	}
	b.noticed(vnode.NoticeTwin, 0)
}

// TestCounterWithValuesApart counts with sums and increments that are stored apart from their objects.
func TestCounterWithValuesApart(t *testing.T) {
	b := newBench(t)
	b.config.InlineBytes = 0
	for range 2 {
		b.crash()
		b.do(replica.Coordinate{MayOmitValues: true, Write: replica.Write{Key: counterPart(crdt.Part{}), Change: crdt.Increment, Value: crdt.AppendDelta(nil, 5)}})
		b.increment(1, true)
	}
	b.refuses(replica.KindInvalid, replica.Coordinate{Write: replica.Write{Key: counterPart(crdt.Part{}), Change: crdt.Increment}})
	b.equal("value", b.total(), 12)
}
