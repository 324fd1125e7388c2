package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// TestDeletionStandsInTheTreeAgain: a vnode removed a deletion from its Merkle tree, because it had seen it. Then a record
// was damaged, and the vnode forgot what it had seen. The deletion has to return to the tree. Otherwise, the trees of
// owners that have the same objects would differ.
func TestDeletionStandsInTheTreeAgain(t *testing.T) {
	b := newBench(t)
	b.owners = []ring.MemberID{self, other}
	b.start(1, true)
	o := object(t, b.step(put("1", "gone", "x", nil))["1"][0])
	deletion := replica.Write{Key: testKey("gone"), Delete: true, Context: causal.Context{Seen: o.Context}, Request: causal.RequestID{2}}
	b.step(request("2", replica.Coordinate{Write: deletion}))
	b.step(put("3", "damaged", "y", nil))
	b.step(request("reap", replica.Reap{Limit: 10}))

	corruption := new(storage.Batch)
	corruption.Set(storage.AppendDataKey(nil, uint32(partition), []byte("default"), []byte("b"), []byte("damaged")), []byte("?"))
	if _, err := b.disk.Apply(corruption); err != nil {
		t.Fatal(err)
	}
	b.step(request("restore", replica.Restore{Key: testKey("damaged")}))
	b.step(request("again", replica.Reap{Limit: 10}))
	b.step(request("check", replica.CheckTree{Limit: 10}))
	for len(b.open) > 0 {
		answers := b.sync()["check"]
		if len(answers) == 0 {
			continue
		}
		if a, ok := answers[0].(replica.CheckAnswer); !ok || a.Checked != 1 || len(a.Keys) > 0 {
			t.Errorf("%+v", answers[0])
		}
		return
	}
	t.Fatal("the check was not answered")
}

func (b *bench) reap() replica.ReapAnswer {
	b.t.Helper()
	return b.reapPage(replica.Reap{Limit: 99})
}

// reapPage sends m. Like a member, it then folds the counters that waited for a comparison with the other owners.
func (b *bench) reapPage(m replica.Reap) replica.ReapAnswer {
	b.t.Helper()
	a := b.do(m).(replica.ReapAnswer)
	if a.Uncompared != nil {
		for _, k := range a.Uncompared.Keys {
			b.do(replica.FoldCounter{Counter: k, UpTo: a.Uncompared.UpTo})
		}
	}
	return a
}

// TestTombstoneWaitsForEveryOwnerOfItsClass also checks that late copies of the value are rejected once it is gone.
func TestTombstoneWaitsForEveryOwnerOfItsClass(t *testing.T) {
	b := newOwner(t)
	b.do(setBoth(set("k", "", foreign(1)), set("pair/k", "", foreign(1))))
	want := func(reaped, kept, stuck int) {
		t.Helper()
		a := b.reap()
		b.equal("reaped, kept, stuck", []int{a.Reaped, a.Kept, a.Stuck}, []int{reaped, kept, stuck})
	}
	b.now = b.now.Add(time.Second)
	want(0, 2, 0)
	b.exchanged(b.status().Seen, other) // no owner has seen the deleted write
	want(0, 2, 1)
	all := b.status().Seen.With(foreign(1))
	b.exchanged(all, other)
	b.do(replica.AddSeen{From: third, Incarnation: b.status().Incarnation, Seen: all}) // hints, no session
	want(1, 1, 0)
	b.equal("roots", b.status().Roots, "[]")
	b.exchanged(all, third)
	want(1, 0, 0)
	want(0, 0, 0)
	b.crash()
	late, next := replicated("k", "deleted", foreign(1)), set("k", "new")
	b.answers(late, replica.StoreAnswer{Durable: true})
	b.shows(get("k"), "none")
	next.Known = late.Object
	b.shows(next, "[new]")
}

func TestTombstonesAreNotReadAgainWhileAnOwnerIsAway(t *testing.T) {
	b := newOwner(t)
	b.config.CacheBytes = 0
	b.restart()
	for _, k := range descending(40) {
		b.do(set(k, ""))
	}
	want := func(what string, isRead bool, kept int) {
		t.Helper()
		b.now = b.now.Add(time.Minute)
		b.exchanged(b.status().Seen, other)
		reads := &recordReads{Reader: b.disk}
		b.reader = reads
		a := b.reap()
		b.reader = nil
		b.equal(what+": read, kept", []any{reads.n > 0, a.Kept}, []any{isRead, kept})
	}
	want("at first", true, 40)
	want("without a change", false, 40)
	b.do(set("x", ""))
	want("after few deletions", false, 40)
	b.do(setBoth(set("y", ""), set("z", "")))
	want("after more", true, 43)
	b.now = b.now.Add(time.Hour)
	want("after an hour", true, 43)
	b.exchanged(b.status().Seen, third)
	want("when the owner is back", true, 0)
}

// TestReapKeepsWhatItCannotRead corrupts a tombstone and the second increment of a counter. No sum is made without it.
func TestReapKeepsWhatItCannotRead(t *testing.T) {
	b := newBench(t)
	for i := range time.Duration(3) {
		b.count(b.now.Add((i - 1) * time.Second))
	}
	b.do(setBoth(set("bad", ""), set("good", "")))
	b.corrupt(diskKey(testKey("bad")))
	b.corrupt(diskKey(counterPart(crdt.Record(causal.NewRequestID(b.now, [10]byte{})))))
	b.now = b.now.Add(2 * window)
	b.equal("answer", b.reap(), replica.ReapAnswer{Reaped: 1, Kept: 4, Last: testKey("good"), Done: true})
	b.shows(replica.Read{Key: counterPart(crdt.Folded()), Full: true}, "none")
}

// TestRecordWithoutSiblings deletes a value by a bare context, as an owner does that has removed its tombstone. A record
// stays only if it says more than the vnode's seen.
func TestRecordWithoutSiblings(t *testing.T) {
	for i, o := range []causal.Object{{}, {Context: covering(foreign(1))}, {Spent: []causal.RequestID{{1}}}} {
		b := newOwner(t)
		o.Context = o.Context.With(b.dot(set("k", "v")))
		b.do(replica.Store{Key: testKey("k"), Object: causal.AppendObject(nil, o)})
		b.shows(get("k"), []string{"none", "[]", "[]"}[i])
		b.equal("kept", b.reap().Kept, min(i, 1))
	}
}

// After a purge, only the seen vector knows the value that a client's context names.
func TestDeletionOfANamedValueNeedsATraceOfIt(t *testing.T) {
	b := newOwner(t)
	deletion := set("k", "")
	deletion.Write.Context = causal.Context{Own: causal.Vector{}.With(foreign(1))}
	b.refuses(replica.KindUnavailable, deletion)
	b.exchanged(b.status().Seen.With(foreign(1)), other, third)
	b.do(deletion)
}
