package handoff_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// The tests in files named knownbugs_* each guard against a bug that stores of this kind are known for. Those
// in this file are about messages that come late, after the tombstone of their key was removed.

// deleted writes a key and deletes it, so that all owners agree and keep the tombstone. It returns the object
// before and after the deletion.
func (c *cluster) deleted(k string) (value, tombstone causal.Object) {
	c.t.Helper()
	value = c.put("A", k, "old", nil, "B", "C")
	tombstone = c.delete("A", k, value.Context, "B", "C")
	c.round()
	c.round()
	return value, tombstone
}

// reapAll has all owners remove the tombstone of a key.
func (c *cluster) reapAll(k string) {
	c.t.Helper()
	for _, name := range []string{"A", "B", "C"} {
		if r := c.reap(name); r.Kept != 0 || c.hasRecord(name, k) {
			c.t.Fatalf("%s reaped %+v", name, r)
		}
	}
}

// wantAgreed fails unless all owners have exactly the given values and agree.
func (c *cluster) wantAgreed(k string, values ...string) {
	c.t.Helper()
	if n := c.round(); n != 0 {
		c.t.Fatalf("%d objects were sent between owners that should agree", n)
	}
	for _, name := range []string{"A", "B", "C"} {
		wantValues(c.t, c.values(name, k), values...)
	}
}

// A fallback still has a tombstone that the owners have removed, and the key is written again. The old
// tombstone must not cover the new value. It would, if counters started again with each record. But an actor
// counts over all keys, and its counter never goes back.
func TestOldTombstoneOnAFallbackDoesNotKillARecreatedKey(t *testing.T) {
	c := newCluster(t)
	_, tombstone := c.deleted("k")
	c.hint("F", "B", key("k"), tombstone)
	c.reapAll("k")
	c.put("A", "k", "new", nil, "C")
	// B is down: the fallback answers for it.
	c.host("B").down = true
	c.wantGet("A", "k", sloppy, "new")
	c.host("B").down = false
	c.deliver("F", "B")
	if c.hasRecord("B", "k") {
		t.Fatal("B remembers the deletion again")
	}
	c.wantGet("B", "k", strict, "new")
	c.round()
	c.wantAgreed("k", "new")
}

// A hint has the value from before a deletion. It comes after the tombstone was removed and the key was
// written again. Only what the owner has *seen* shows that the value is old. So the owner has to look at it
// even if there is a record of the key.
func TestHintDeliveredLongAfterDeleteAndRecreate(t *testing.T) {
	for _, recreate := range []bool{false, true} {
		c := newCluster(t)
		value, _ := c.deleted("k")
		c.hint("F", "C", key("k"), value)
		c.reapAll("k")
		var want []string
		if recreate {
			// By another than the first, so that the new value's context says nothing
			// of the old one.
			c.put("B", "k", "new", nil, "A", "C")
			want = []string{"new"}
		}
		c.deliver("F", "C")
		wantValues(t, c.values("C", "k"), want...)
		c.round() // what came with the hint is in the context of the new value
		c.wantAgreed("k", want...)
		c.wantGet("C", "k", strict, want...)
	}
}

// A tombstone is not removed before all owners have it. If it comes to an owner again after that, the owner
// acknowledges and drops it. Otherwise, it could stay there for ever.
func TestReapingRacesASlowTombstonePut(t *testing.T) {
	c := newCluster(t)
	value := c.put("A", "k", "old", nil, "B", "C")
	c.round()
	del := c.request("A", quorum.NewPut(c.view("A", strict), replica.Write{
		Key: key("k"), Delete: true, Context: causal.Context{Seen: value.Context}, Request: causal.RequestID{1},
	})).land("C")
	if del.result == nil || del.result.Err != nil {
		t.Fatalf("two of three have the tombstone, and the delete got %+v", del.result)
	}
	// A and B agree on the tombstone, as often as they like.
	c.agree("A", "B")
	c.agree("A", "B")
	for _, name := range []string{"A", "B"} {
		if r := c.reap(name); r.Reaped != 0 || !c.hasRecord(name, "k") {
			t.Fatalf("%s forgot a deletion that C has not heard of: %+v", name, r)
		}
	}
	wantValues(t, c.values("C", "k"), "old")
	c.round()
	c.round()
	c.reapAll("k")
	if len(del.held("C", replica.Store{})) != 1 {
		t.Fatal("the tombstone is not on its way to C any more")
	}
	del.land()
	if !del.finished {
		t.Fatal("C did not acknowledge the late tombstone")
	}
	if c.hasRecord("C", "k") {
		t.Fatal("C remembers the deletion again")
	}
	c.wantAgreed("k")
}

// A read finds that an owner lacks the key, and is to repair it. But the reading member is paused until the
// key was deleted and its tombstone removed. Then the old value arrives, and no tombstone shows that it is
// old.
func TestReadRepairHeldUpUntilAfterReaping(t *testing.T) {
	for _, recreate := range []bool{false, true} {
		c := newCluster(t)
		value := c.put("A", "k", "old", nil, "B")
		q := strict
		q.R = 3
		read := c.request("A", quorum.NewGet(c.view("A", q), key("k")))
		for _, name := range []string{"A", "B", "C"} {
			read.ask(name, replica.Read{})
			read.tell(name)
		}
		if len(read.held("C", replica.Store{})) != 1 {
			t.Fatal("the read repairs nothing")
		}
		c.delete("A", "k", value.Context, "B")
		c.round()
		c.round()
		c.reapAll("k")
		var want []string
		if recreate {
			c.put("B", "k", "new", nil, "A", "C")
			want = []string{"new"}
		}
		read.land()
		if !read.finished {
			t.Fatal("C did not acknowledge the late repair")
		}
		wantValues(t, c.values("C", "k"), want...)
		c.round()
		c.wantAgreed("k", want...)
	}
}

// One owner has removed a tombstone that others still have. A session must not bring the tombstone back,
// nor find a difference each time. So a tombstone that a vnode has *seen* is not in its Merkle tree, even if it
// is still needed.
func TestReapingAtOneOwnerBeforeAnother(t *testing.T) {
	c := newCluster(t)
	c.deleted("k")
	for _, name := range []string{"B", "C"} {
		// It does not know any more what the others have seen.
		c.host(name).restart()
	}
	if r := c.reap("A"); r.Reaped != 1 {
		t.Fatalf("%+v", r)
	}
	for _, name := range []string{"B", "C"} {
		if r := c.reap(name); r.Reaped != 0 || r.Kept != 1 {
			t.Fatalf("%s: %+v", name, r)
		}
	}
	for _, pair := range [][2]string{{"A", "B"}, {"A", "C"}, {"B", "C"}} {
		c.asked = nil
		x, err := c.session(pair[0], pair[1])
		if err != nil {
			t.Fatal(err)
		}
		if p := x.Progress(); p.Total != 0 || p.Differed != 0 {
			t.Fatalf("%v: %d keys differed, %d objects were sent", pair, p.Differed, p.Total)
		}
		if slices.Contains(c.asked, "Hashes") {
			t.Fatalf("%v: their trees differ", pair)
		}
	}
	if c.hasRecord("A", "k") {
		t.Fatal("A remembers the deletion again")
	}
	for _, name := range []string{"B", "C"} {
		if r := c.reap(name); r.Reaped != 1 {
			t.Fatalf("%s: %+v", name, r)
		}
	}
}

// B has not checked yet whether its tombstone can be removed, so its Merkle tree still has it. The tree of A
// does not. A session finds no difference all the same.
func TestReapingAtOneOwnerSendsNothing(t *testing.T) {
	c := newCluster(t)
	c.deleted("k")
	c.reap("A")
	x, err := c.session("A", "B")
	if err != nil {
		t.Fatal(err)
	}
	if p := x.Progress(); p.Total != 0 || p.Differed != 0 {
		t.Fatalf("%d keys differed, %d objects were sent", p.Differed, p.Total)
	}
	if c.hasRecord("A", "k") || !c.hasRecord("B", "k") {
		t.Fatal("the session changed something")
	}
	c.wantAgreed("k")
}

// One owner answers a read before a deletion. Another answers after the tombstone was removed, and knows
// nothing of the key. What it has *seen* shows that the first answer is old.
func TestReadThatOverlapsReaping(t *testing.T) {
	for _, early := range []string{"A", "B"} {
		for _, recreate := range []bool{false, true} {
			c := newCluster(t)
			value := c.put("A", "k", "old", nil, "B", "C")
			read := c.request("A", quorum.NewGet(c.view("A", strict), key("k")))
			read.ask(early, replica.Read{})
			c.delete("A", "k", value.Context, "B")
			c.round()
			c.round()
			c.reapAll("k")
			var want []string
			if recreate {
				c.put("C", "k", "new", nil, "A", "B")
				want = []string{"new"}
			}
			read.land()
			if read.result == nil || read.result.Err != nil {
				t.Fatalf("%+v", read.result)
			}
			wantValues(t, valuesOf(read.result.Object), want...)
			if !read.finished {
				t.Fatal("the read waits for something")
			}
			c.round()
			c.wantAgreed("k", want...)
		}
	}
}

// An unknown hint comes after the tombstone was removed. It has the value of a deleted write, or the
// tombstone. Neither comes back. But a write that the fallback coordinated itself, and that nobody has seen,
// was not deleted, and is merged.
func TestHintThatNobodyKnewOfArrivesAfterReaping(t *testing.T) {
	c := newCluster(t)
	value, tombstone := c.deleted("k")
	c.hint("F", "A", key("k"), value)
	c.hint("G", "C", key("k"), tombstone)
	c.reapAll("k")
	c.deliver("F", "A")
	c.deliver("G", "C")
	for _, name := range []string{"A", "B", "C"} {
		if c.hasRecord(name, "k") {
			t.Fatalf("%s has something of the key again", name)
		}
	}
	c.wantAgreed("k")

	value = c.put("A", "l", "old", nil, "B", "C")
	c.put("F", "l", "unknown", nil)
	c.delete("A", "l", value.Context, "B", "C")
	c.round()
	c.round()
	c.reapAll("l")
	for _, name := range []string{"A", "B", "C"} {
		c.deliver("F", name)
	}
	c.wantAgreed("l", "unknown")
}

// A tombstone in a batch that is not synced yet can be lost in a crash. If another owner had already been
// told of it, that owner could remove its own tombstone, and the value would come back. So no answer leaves
// before the sync.
func TestUnsyncedTombstoneIsNotHeld(t *testing.T) {
	c := newCluster(t)
	value := c.put("A", "k", "old", nil, "B", "C")
	c.round()
	b := c.host("B")
	b.held = true
	c.delete("A", "k", value.Context, "B", "C")
	// The session begins with what B has seen, and with its trees: of an answer
	// there is none before the sync.
	x := c.begin("A", c.sessionOf("A", "B"))
	x.ask("B", replica.BeginSession{})
	if x.tell("B") {
		t.Fatal("B told what it has before it was durable")
	}
	b.held = false
	b.crash()
	x.lose("B")
	x.land()
	if x.err == nil {
		t.Fatal("the session with a member that crashed agreed")
	}
	wantValues(t, c.values("B", "k"), "old")
	c.agree("A", "C")
	c.agree("A", "C")
	if r := c.reap("A"); r.Reaped != 0 {
		t.Fatalf("%+v: the tombstone is not at B", r)
	}
	c.round()
	wantValues(t, c.values("B", "k"))
}

// The same holds for sessions. An owner answers a transfer, and that it has seen everything, only when that
// is durable. If it crashes in between, it does not count as having seen it.
func TestUnsyncedTransferIsNotHeld(t *testing.T) {
	for _, until := range []string{"Transfer", "AddSeen"} {
		c := newCluster(t)
		value := c.put("A", "k", "old", nil, "B", "C")
		c.round()
		c.delete("A", "k", value.Context, "C")
		c.agree("A", "C")
		b := c.host("B")
		x := c.begin("A", c.sessionOf("A", "B")).landUntil(until, "B")
		b.held = true
		x.ask("B", x.next("B", false).send.Message)
		if x.tell("B") {
			t.Fatalf("B acknowledged a %s before it was durable", until)
		}
		b.held = false
		b.crash()
		x.lose("B")
		x.land()
		// A look at what B has says so, durably; A reaps by nothing else.
		c.agree("A", "C")
		if r := c.reap("A"); r.Reaped != 0 {
			t.Fatalf("lost %s: A reaped %+v", until, r)
		}
		c.round()
		c.round()
		c.reapAll("k")
	}
}

// The removal of a tombstone is interrupted by a restart: at one owner it is done, and at another it is not,
// or was not durable yet. It goes on afterwards.
func TestRestartDuringReaping(t *testing.T) {
	for _, end := range []func(h *host){(*host).crash, (*host).restart} {
		c := newCluster(t)
		value := c.put("A", "k", "old", nil, "B", "C")
		tombstone := c.delete("B", "k", value.Context, "A", "C")
		c.round()
		c.round()
		c.reap("A")
		end(c.host("A"))
		if n := c.round(); n != 0 || c.hasRecord("A", "k") {
			t.Fatalf("%d objects were sent after A had forgotten", n)
		}
		// What A had seen, it still has.
		c.store("A", key("k"), causal.AppendObject(nil, value))
		c.store("A", key("k"), causal.AppendObject(nil, tombstone))
		if c.hasRecord("A", "k") {
			t.Fatal("A remembers the deletion again")
		}
		c.host("B").held = true
		c.reapUnsynced("B")
		if c.hasRecord("B", "k") {
			t.Fatal("B did not reap")
		}
		c.host("B").held = false
		c.host("B").crash()
		if !c.hasRecord("B", "k") {
			t.Fatal("B lost a record whose removal was not durable, and a test with it")
		}
		if r := c.reap("B"); r.Reaped != 0 {
			t.Fatalf("B does not know any more what others have seen, and reaped %+v", r)
		}
		c.round()
		for _, name := range []string{"B", "C"} {
			if r := c.reap(name); r.Reaped != 1 {
				t.Fatalf("%s: %+v", name, r)
			}
		}
		c.wantAgreed("k")
		for _, name := range []string{"A", "B", "C"} {
			c.wantTreesRight(name)
		}
	}
}

// reapUnsynced removes tombstones in a batch that is not durable yet.
func (c *cluster) reapUnsynced(name string) {
	h := c.host(name)
	h.give(h, false, replica.Reap{Limit: 10})
}
