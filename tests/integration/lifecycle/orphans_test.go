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
)

// A disk is lost with the only seen vector that covers its writes. Their tombstones go all the same.
// Its salvage then brings no deleted value back, and takes no value away.
func TestLostDiskLeavesNoTombstone(t *testing.T) {
	t.Parallel()
	a, b, old := startThree(t)
	cluster := &membertest.Cluster{Members: []*membertest.Member{a, b}}
	cluster.Set(t, func(s *state.Settings) { s.AntiEntropyEvery = time.Second })

	// The writes have an actor that no vnode has, so no session can cover them before the loss.
	const p = 3
	actor := replica.NewActor(membertest.Serial.Add(1)<<8, 3)
	store := func(k replica.Key, counter uint64, value string, at ...*membertest.Member) {
		dot := causal.Dot{Actor: actor, Counter: counter}
		o := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: dot, Value: []byte(value), ValueSize: len(value)})
		for _, m := range at {
			expect.NoError(t, membertest.FailureOf(membertest.Ask(t, m, m, p, replica.Store{Key: k, Object: causal.AppendObject(nil, o)})))
		}
	}
	replaced, kept, deleted := membertest.KeyIn(a, "default", p), membertest.KeyIn(a, "default", p), membertest.KeyIn(a, "default", p)
	store(replaced, 1, "old", a, b, old)
	store(kept, 3, "kept", a, b, old)
	store(deleted, 4, "deleted", a, b, old)
	membertest.Stop(t, old)
	disk := membertest.OpenStoreIn(t, old.Path("store"))
	only := causal.Sibling{Dot: causal.Dot{Actor: actor, Counter: 2}, Value: []byte("new"), ValueSize: 3}
	membertest.SetRecord(t, disk, membertest.DataKey(p, replaced), causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, only)))
	expect.NoError(t, disk.Close())

	wait.For(t, "replace-disk", func(ctx context.Context) error {
		return stageAt(ctx, a, "c", ringdv1.MemberChange_REPLACE_DISK)
	})
	c := membertest.Start(t, "c", a.Endpoints().GRPC)
	wait.For(t, "the deletion", func(ctx context.Context) error {
		seen := causal.Vector{{Actor: actor, Counter: 4}}
		_, err := a.Write(ctx, replica.Write{Key: deleted, Delete: true, Context: causal.Context{Seen: seen}})
		return err
	})
	wait.Until(t, "the tombstones are gone", func() bool {
		return !membertest.Holds(a, deleted) && !membertest.Holds(b, deleted) && !membertest.Holds(c, deleted)
	})

	var got reports.SalvageProgress
	report := func(p reports.SalvageProgress) { got = p }
	values := func() [][]string {
		return [][]string{membertest.Values(t, a, replaced), membertest.Values(t, a, kept), membertest.Values(t, a, deleted)}
	}
	otherFlags := reports.SalvageScope{Directory: old.Config.DataDir, StrictKeys: true, PartialTransactions: true}
	expect.NoError(t, a.Salvage(t.Context(), otherFlags, report))
	expect.Equal(t, "objects left", got.ObjectsLeft, 2)
	expect.Says(t, got.LastError, "lost or deleted since")
	expect.Equal(t, "values", values(), [][]string{{"old"}, {"kept"}, nil})
	for range 2 {
		expect.NoError(t, a.Salvage(t.Context(), reports.SalvageScope{Directory: old.Config.DataDir, InDoubt: true}, report))
		expect.NoError(t, got.LastError)
		expect.Equal(t, "values on request", values(), [][]string{{"new"}, {"kept"}, {"deleted"}})
	}
}
