package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// limitedView gives each owner an allowance of 10 siblings and 100 bytes.
func limitedView(self, down string) quorum.View {
	v := viewAt(self, down)
	v.SiblingsMax, v.ObjectBytesMax = 60, 600
	return v
}

func (d *driver) wantRoom(self string, siblings, bytes int) {
	d.t.Helper()
	wantSame(d.t, "how far the key may grow", d.sent(self).(replica.Coordinate).AskAbove, replica.Size{Siblings: siblings, Bytes: bytes})
}

func headsOf(objects ...causal.Object) (a replica.HeadsAnswer) {
	for _, o := range objects {
		a.Heads = append(a.Heads, replica.Head{Object: o})
	}
	return a
}

// The first owner that is up leaves room for the allowances of the others. An allowance has room for one value.
func TestAllowances(t *testing.T) {
	put := func(v quorum.View) *driver { return drive(t, quorum.NewPut(v, replica.Write{})) }
	put(limitedView("b", "")).wantRoom("b", 10, 100)
	put(limitedView("b", "a")).wantRoom("b", 40, 400)
	put(limitedView("d", "")).wantRoom("d", 0, 0)
	put(viewAt("b", "")).wantRoom("b", 0, 0)
	v := limitedView("b", "")
	v.SiblingsMax, v.ValueBytesMax = 2, 300
	put(v).wantRoom("b", 1, 300)
	v.Self = idOf("a")
	put(v).wantRoom("a", 1, 1)
	v.Owners, v.Quorums.W = v.Owners[:1], 1
	put(v).wantRoom("a", 0, 0)
}

// A write that is handed to the first owner says so, or the two could hand it back and forth.
func TestHandedWriteIsMarked(t *testing.T) {
	d := drive(t, quorum.NewPut(limitedView("c", "a"), replica.Write{Key: testKey}))
	d.answer("c", replica.AskOthers{})
	wantSame(t, "the write", d.sent("b"), replica.Forward{Write: replica.Write{Key: testKey, HandedOver: true}})
}

func TestOnlyAFullDiskPassesTheFirstOwnerOver(t *testing.T) {
	refusedWith := func(err *replica.Error) *driver {
		d := drive(t, quorum.NewPut(limitedView("c", ""), replica.Write{Key: testKey}))
		d.answer("c", replica.AskOthers{})
		d.answer("a", replica.Failure{Err: err})
		return d
	}
	refusedWith(replica.Errorf(replica.KindOverloaded, "busy")).wantError(replica.KindOverloaded, false)
	passed := refusedWith(replica.ReasonDiskFull.Errorf("full")).sent("b")
	wantSame(t, "the write", passed, replica.Forward{Write: replica.Write{Key: testKey, HandedOver: true}})
}

// The first owner counts each part at each owner, and leaves the room that the emptiest part needs.
func TestCountOfSeveralParts(t *testing.T) {
	other := replica.Key{Key: "other"}
	d := drive(t, quorum.NewPut(limitedView("a", ""), replica.Write{Key: testKey, Also: []replica.Write{{Key: other}}}))
	d.answer("a", replica.AskOthers{})
	wantSame(t, "the question", d.sent("b"), replica.Heads{Keys: []replica.Key{testKey, other}})
	var large causal.Object
	for actor := range causal.Actor(12) {
		large = causal.Merge(large, written(actor+1, 1))
	}
	d.answer("b", headsOf(large, large))
	d.answer("c", headsOf(causal.Object{}, written(20, 1)))
	d.wantRoom("a", 50, 500)
	wantSame(t, "held by others", d.sent("a").(replica.Coordinate).HeldByOthers, []causal.Object{large, causal.Merge(large, written(20, 1))})
}

// The owners are counted six times, with growing pauses. A missing, short or late answer counts as an empty owner,
// and an owner that is down does not count.
func TestCountIsRepeated(t *testing.T) {
	d := drive(t, quorum.NewPut(limitedView("a", "c"), replica.Write{Key: testKey}))
	d.answer("a", replica.AskOthers{})
	d.tick()
	wantSame(t, "the wait for a silent owner", d.now.Sub(start), 2*time.Second)
	for round, answer := range []replica.Message{nil, headsOf(), refused(replica.KindStorage), nil, nil} {
		d.wantRoom("a", 50, 500)
		d.answer("a", replica.AskOthers{})
		wantSame(t, "the pause", d.last.Tick.Sub(d.now), 10*time.Millisecond<<round)
		d.tick()
		if round == 0 {
			d.answer("b", headsOf(written(1, 1)))
		}
		d.answer("b", answer)
	}
	d.answer("a", replica.AskOthers{})
	d.wantError(replica.KindOverloaded, false)
	wantSame(t, "retry after, finished", []any{d.result.Err.RetryAfter, d.last.Finished}, "[1s true]")
}
