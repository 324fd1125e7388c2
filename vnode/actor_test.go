package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// TestActorContinuity: a vnode goes on with its actor only after a clean stop that is followed by the very next start, and
// if that start is proven.
func TestActorContinuity(t *testing.T) {
	for _, c := range []struct {
		name   string
		clean  bool
		count  uint64
		proven bool
		same   bool
	}{
		{"clean stop, next start, proven", true, 2, true, true},
		{"clean stop, next start, not proven", true, 2, false, false},
		{"clean stop, a start between", true, 3, true, false},
		{"clean stop, same start again", true, 1, true, false},
		{"crash", false, 2, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t)
			first := object(t, b.step(put("1", "k", "x", nil))["1"][0]).Siblings[0].Dot
			if c.clean {
				b.step(vnode.Stop{})
			}
			b.disk.Sync()
			b.start(c.count, c.proven)
			second := object(t, b.step(put("2", "j", "y", nil))["2"][0]).Siblings[0].Dot
			if (first.Actor == second.Actor) != c.same {
				t.Fatalf("dots %v and %v", first, second)
			}
			if c.same && second.Counter != first.Counter+1 {
				t.Fatalf("the counter went from %d to %d", first.Counter, second.Counter)
			}
		})
	}
}

// TestCleanMarkIsGoneWithTheFirstDot: a member stops cleanly, goes on with its actor, and crashes. The next start must not
// take the clean stop for the last thing that happened.
func TestCleanMarkIsGoneWithTheFirstDot(t *testing.T) {
	b := newBench(t)
	b.step(put("1", "k", "x", nil))
	b.step(vnode.Stop{})
	b.disk.Sync()
	b.start(2, true)
	used := object(t, b.step(put("2", "j", "y", nil))["2"][0]).Siblings[0].Dot
	b.disk = b.disk.Crash(0) // the dot was given, and sent; its batch is lost
	b.start(3, true)
	next := object(t, b.step(put("3", "i", "z", nil))["3"][0]).Siblings[0].Dot
	if next.Actor == used.Actor {
		t.Fatalf("dot %v after %v was lost", next, used)
	}
}

// A vnode may never act as a fallback again, so no new record replaces the damaged one.
func TestDamagedActorRecordIsReportedOnce(t *testing.T) {
	b := newBench(t)
	b.tamper(func(changes *storage.Batch) {
		changes.Set(storage.AppendPartitionMetaKey(nil, uint32(partition), "lent.1"), []byte("damaged"))
	})
	for _, notices := range []int{1, 0} {
		b.disk.Sync()
		b.crash()
		b.step(put("1", "k", "x", nil))
		b.noticed(vnode.NoticeReadFailed, notices)
	}
}

func TestIdleVnodesKeepTheirActorOverCleanStops(t *testing.T) {
	b := newBench(t)
	first := object(t, b.step(put("1", "k", "x", nil))["1"][0]).Siblings[0].Dot
	for count := uint64(2); count < 5; count++ {
		b.step(vnode.Stop{})
		b.disk.Sync()
		b.start(count, true)
	}
	next := object(t, b.step(put("2", "j", "y", nil))["2"][0]).Siblings[0].Dot
	if next.Actor != first.Actor || next.Counter != first.Counter+1 {
		t.Fatalf("%v after %v", next, first)
	}
}

func TestOwnDotsFromOutsideEndTheActor(t *testing.T) {
	b := newBench(t)
	first := object(t, b.step(put("1", "k", "x", nil))["1"][0])
	ahead := first.Context.With(causal.Dot{Actor: first.Siblings[0].Dot.Actor, Counter: 99})
	incoming := causal.Object{Context: ahead, Siblings: first.Siblings}
	b.step(request("s", replica.Store{Key: testKey("other"), Object: causal.AppendObject(nil, incoming)}))
	next := object(t, b.step(put("2", "j", "y", nil))["2"][0]).Siblings[0].Dot
	if next.Actor == first.Siblings[0].Dot.Actor {
		t.Fatal("the vnode kept its actor, although a message had a higher counter for it")
	}
	if !hasNotice(b.notices, vnode.NoticeOwnDots) {
		t.Fatalf("no alarm: %v", b.notices)
	}
}

// TestNoCleanStopWithoutProof stops a member whose start was not proven, and one whose batch failed.
func TestNoCleanStopWithoutProof(t *testing.T) {
	for _, proven := range []bool{false, true} {
		b := newBench(t)
		b.start(1, proven)
		first := b.dot(set("k", "v"))
		if proven {
			b.step(put("w", "k", "v", nil))
			b.step(vnode.Synced{Batch: b.open[0], Err: errDisk})
		}
		b.config.Proven = true
		b.restart()
		b.equal("same actor", b.dot(set("k", "v")).Actor == first.Actor, false)
	}
}

// TestOneActorForEachClassAndHistory also checks that each of them survives a clean stop.
func TestOneActorForEachClassAndHistory(t *testing.T) {
	b := newOwner(t)
	b.addType("all", 4)
	b.addType("single", 1)
	everywhere := set("all/k", "v")
	everywhere.Everywhere = true
	for start := range 3 {
		b.restart()
		for i, m := range []replica.Message{set("single/k", "v"), set("k", "v"), everywhere, hinted{set("k", "v")}, hinted{everywhere}} {
			d := b.dot(m)
			b.equal("class", replica.ClassOf(d.Actor), []int{1, 3, 4, 3, 4}[i])
			b.equal("counter", d.Counter, start+1)
		}
	}
}

// TestTimestampsRecoverFromDoubt: while the time is in doubt, a write has the latest time that it can be. The writes after
// the doubt have the right time again. Otherwise they would win over the later writes of other members for hours.
func TestTimestampsRecoverFromDoubt(t *testing.T) {
	b := newOwner(t)
	stamp := func(m replica.Coordinate) causal.HLC {
		siblings := object(t, b.do(m)).Siblings
		return siblings[len(siblings)-1].Time
	}
	b.step(vnode.Clock{Behind: 2 * time.Hour, Doubt: 2 * time.Hour})
	first := stamp(set("a", "v"))
	b.equal("in doubt", first.Time().Sub(b.now).Round(time.Second), 2*time.Hour)
	b.equal("the next write of the key", stamp(set("a", "w")), first+1)
	b.step(vnode.Clock{})
	b.equal("afterwards", stamp(set("b", "v")).Time().Sub(b.now).Round(time.Second), time.Duration(0))
}

// TestTimestampsNeverGoBack sets the clock back, and shows the vnode timestamps of clocks that are ahead.
func TestTimestampsNeverGoBack(t *testing.T) {
	b := newOwner(t)
	stamp := func(m replica.Coordinate) causal.HLC { return object(t, b.do(m)).Siblings[0].Time }
	first := stamp(set("a", "v"))
	b.now = b.now.Add(-time.Second)
	b.crash()
	b.equal("after a crash", stamp(set("b", "v")), first+1)
	for i, ahead := range []time.Duration{time.Minute, time.Hour} {
		s := causal.Sibling{Dot: foreign(1), Time: first.Next(b.now.Add(ahead))}
		b.do(replica.Store{Key: testKey(ahead.String()), Object: causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, s))})
		b.equal("later than the sibling", stamp(set(ahead.String(), "v", s.Dot)) > s.Time, i == 0)
		b.noticed(vnode.NoticeSkew, i)
	}
}
