package hints_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/hints"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/records"
)

// fallback is a vnode with hints. Bytes follows their size.
type fallback struct {
	*parttest.Vnode
	hints *hints.Hints
	bytes int64
}

func open(v *parttest.Vnode) *fallback {
	f := &fallback{Vnode: v}
	f.hints = hints.New(v.View, v.Batch, v.History, &f.bytes)
	return f
}

// write coordinates a write, and keeps it as a hint for slot 0.
func (f *fallback) write(name string) causal.Dot {
	h, err := f.hints.Load(0, parttest.Key(name))
	f.Must(err)
	dot := f.History.NextDot(history.Fallback, parttest.Class)
	f.Must(f.hints.Save(h, causal.AppendObject(nil, causal.Write(h.Object, causal.Context{}, causal.Sibling{Dot: dot}))))
	f.Commit()
	return dot
}

func (f *fallback) list(incarnation uint64) replica.HintsAnswer {
	answer, err := f.hints.List(replica.Hints{Incarnation: incarnation})
	f.Must(err)
	return answer
}

// deliver reports that the owner has taken a hint in its incarnation 1, and returns how many hints were removed.
func (f *fallback) deliver(h replica.Hint) int {
	answer, err := f.hints.Drop(replica.DropHints{Incarnation: 1, Keys: []replica.Key{h.Item.Key}, Versions: []uint64{h.Version}})
	f.Must(err)
	f.Commit()
	return answer.Dropped
}

func (f *fallback) totals() hints.Totals {
	totals, err := f.hints.Totals()
	f.Must(err)
	return *totals
}

func TestTotalsFollowTheHints(t *testing.T) {
	f := open(parttest.New(t))
	for _, name := range []string{"a", "b", "b", "c"} {
		f.write(name)
	}
	f.deliver(f.list(1).Hints[0])
	want := hints.Totals{Count: []int64{2, 0, 0}, Bytes: []int64{f.bytes, 0, 0}}
	f.Equal("totals", f.totals(), want)
	f.Batch.Set(records.PartitionKey(f.Batch.ID, "hints"), []byte("garbage"))
	f.Equal("totals that were counted anew", open(f.Vnode).totals(), want)
}

func TestHintThatChangedDuringItsDeliveryStays(t *testing.T) {
	f := open(parttest.New(t))
	f.write("a")
	listed := f.list(1).Hints[0]
	f.write("a")
	f.Equal("removed after a change", f.deliver(listed), 0)
	f.Equal("removed after the next delivery", f.deliver(f.list(1).Hints[0]), 1)
}

func TestOwnerMayAddWritesToItsSeenOnlyInTheIncarnationThatTookThem(t *testing.T) {
	f := open(parttest.New(t))
	f.write("a")
	last := f.write("b")
	f.Restart()
	f = open(f.Vnode)
	f.Equal("before any delivery", f.list(2).Own.Covers(last), true)
	f.deliver(f.list(1).Hints[0])
	f.Equal("in the same incarnation", f.list(1).Own.Covers(last), true)
	f.Equal("in another incarnation", f.list(2).Own.Covers(last), false)
	f.Restart()
	f.Equal("after the fallback's restart", open(f.Vnode).list(1).Own.Covers(last), false)
}

func TestCorruptHintIsGivenUp(t *testing.T) {
	f := open(parttest.New(t))
	f.write("b")
	h, err := f.hints.Load(0, parttest.Key("a"))
	f.Must(err)
	f.Must(f.hints.Save(h, []byte("garbage")))
	_, err = f.hints.List(replica.Hints{Incarnation: 1})
	f.Equal("error is corruption", records.IsCorrupt(err), true)
	answer := f.list(1)
	f.Equal("hints", len(answer.Hints), 1)
	f.Equal("writes for the owner's seen", len(answer.Own), 0)
}
