package lifecycle_test

import (
	"context"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Two counters are at 5, and each has an increment of 3 that only a lost disk has. One is cleared afterwards.
func TestSalvageBringsNoClearedCountBack(t *testing.T) {
	t.Parallel()
	a, b, old := startThree(t)
	cluster := &membertest.Cluster{Members: []*membertest.Member{a, b, old}}
	cluster.Set(t, func(s *state.Settings) { s.AntiEntropyEvery = time.Second })
	counters := replica.NewBucketType("counts", 3)
	counters.Data.Kind = crdt.Counter
	cluster.Create(t, counters)
	kept := replica.Key{Type: "counts", Bucket: "b", Key: crdt.Part{}.Name("kept")}
	cleared := replica.Key{Type: "counts", Bucket: "b", Key: crdt.Part{}.Name("cleared")}
	stored := make(map[replica.Key]causal.Object)
	for _, k := range []replica.Key{kept, cleared} {
		w := membertest.WriteOf(k, string(crdt.AppendDelta(nil, 5)))
		w.Change = crdt.Increment
		expect.NoError(t, expect.ErrOf(a.Write(t.Context(), w)))
		stored[k] = membertest.Get(t, a, k)
	}

	membertest.Stop(t, old)
	disk := membertest.OpenStoreIn(t, old.Path("store"))
	for k, o := range stored {
		dot := causal.Dot{Actor: replica.NewActor(membertest.Serial.Add(1)<<8, 3), Counter: 1}
		sum := expect.Got(crdt.SumOf(o.Siblings))(t).Add(dot, 3).Append(nil)
		o = causal.Write(o, causal.Context{Seen: o.Context}, causal.Sibling{Dot: dot, Value: sum, ValueSize: len(sum)})
		membertest.SetRecord(t, disk, membertest.DataKey(a.State().Partition(k), k), causal.AppendObject(nil, o))
	}
	expect.NoError(t, disk.Close())
	wait.For(t, "replace-disk", func(ctx context.Context) error {
		return stageAt(ctx, a, "c", ringdv1.MemberChange_REPLACE_DISK)
	})
	c := membertest.Start(t, "c", a.Endpoints().GRPC)
	wait.For(t, "the clear", func(ctx context.Context) error {
		w := replica.Write{Key: cleared, Delete: true, Change: counters.Data.Removal(cleared), Context: causal.Context{Seen: stored[cleared].Context}}
		return expect.ErrOf(a.Write(ctx, w))
	})
	wait.Until(t, "the tombstones are gone", func() bool {
		return !membertest.Holds(a, cleared) && !membertest.Holds(b, cleared) && !membertest.Holds(c, cleared)
	})

	for _, k := range []replica.Key{kept, cleared} {
		wait.For(t, "the new disk has the partition", func(ctx context.Context) error {
			return expect.ErrOf(a.Get(ctx, replica.Get{Key: k, Options: membertest.AllOwners}))
		})
	}

	countOf := func(k replica.Key) int64 { return expect.Got(crdt.SumOf(membertest.Get(t, a, k).Siblings))(t).Value() }
	var got reports.SalvageProgress
	report := func(p reports.SalvageProgress) { got = p }
	expect.NoError(t, a.Salvage(t.Context(), reports.SalvageScope{Directory: old.Config.DataDir}, report))
	expect.Equal(t, "counts", []int64{countOf(kept), countOf(cleared)}, []int64{8, 0})
	expect.Equal(t, "objects left", got.ObjectsLeft, 1)
	expect.Says(t, got.LastError, `the counter "cleared"`)

	expect.NoError(t, a.Salvage(t.Context(), reports.SalvageScope{Directory: old.Config.DataDir, InDoubt: true}, report))
	expect.Equal(t, "counts on request", []int64{countOf(kept), countOf(cleared)}, []int64{8, 8})
}
