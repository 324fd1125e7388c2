package member_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Verify, Repair and CheckTrees keep to their scope, add up all partitions, and report every failure once.
func TestRepairRequests(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	c.Create(t, replica.NewBucketType("other", 2))
	a, b, ctx := c.Members[0], c.Members[1], t.Context()
	if len(handoff.Pairs(a.State().Ring, a.ID)) < 4 {
		a, b = b, a
	}
	pairs := handoff.Pairs(a.State().Ring, a.ID)
	p, q := pairs[0].Partition, pairs[1].Partition
	keys := []replica.Key{membertest.KeyIn(a, "other", p), membertest.KeyIn(a, "default", p), membertest.KeyIn(a, "default", q), membertest.KeyIn(a, "other", q)}
	for _, k := range keys {
		membertest.StoreAt(t, a, k)
	}
	membertest.Put(t, a, membertest.Key("same"), "v")
	repair := func(scope reports.RepairScope) (last reports.RepairProgress) {
		expect.NoError(t, a.Repair(ctx, scope, func(p reports.RepairProgress) { last = p }))
		return last
	}

	t.Run("wrong scopes", func(t *testing.T) {
		beyond := new(ring.PartitionID(8))
		for kind, scope := range map[replica.Kind]reports.RepairScope{replica.KindInvalid: {Partition: beyond}, replica.KindNotFound: {BucketType: "none"}} {
			expect.FailsWith(t, "repair", a.Repair(ctx, scope, func(reports.RepairProgress) {}), kind)
			expect.FailsWith(t, "verify", a.Verify(ctx, scope, false, func(reports.VerifyProgress) {}), kind)
		}
		expect.FailsWith(t, "trees", a.CheckTrees(ctx, beyond, func(reports.TreeProgress) {}), replica.KindInvalid)
	})
	t.Run("a cancelled request fails", func(t *testing.T) {
		expect.FailsWith(t, "repair", a.Repair(membertest.Cancelled(), reports.RepairScope{}, func(reports.RepairProgress) {}), replica.KindUnavailable)
		expect.FailsWith(t, "verify", a.Verify(membertest.Cancelled(), reports.RepairScope{}, false, func(reports.VerifyProgress) {}), replica.KindUnavailable)
		expect.FailsWith(t, "trees", a.CheckTrees(membertest.Cancelled(), nil, func(reports.TreeProgress) {}), replica.KindUnavailable)
		expect.FailsWith(t, "incomplete", a.RepairIncomplete(membertest.Cancelled(), nil, func(reports.IncompleteProgress) {}), replica.KindUnavailable)
	})
	t.Run("verify", func(t *testing.T) {
		expect.Equal(t, "everything", membertest.Verify(t, a, reports.RepairScope{}, false), reports.VerifyProgress{PartitionsTotal: 8, PartitionsDone: 8, KeysCompared: 5, KeysDiffer: 4})
		found := membertest.Verify(t, b, reports.RepairScope{BucketType: "other"}, true).Differences
		expect.Equal(t, "differences", len(found), 2)
		for _, d := range found {
			if d.Key.Type != "other" || d.Partition != a.State().Partition(d.Key) || d.Copies[0].Owner != a.ID || !d.Copies[0].Object.Live() || d.Copies[1].Object.Live() {
				t.Errorf("difference: %+v", d)
			}
		}
	})
	t.Run("repair", func(t *testing.T) {
		membertest.Refuse[replica.BeginSession](t, c.Filters[b], replica.KindStorage, 1)
		failed := repair(reports.RepairScope{Partition: &p})
		expect.Equal(t, "sessions", []int{failed.SessionsTotal, failed.SessionsDone, failed.SessionsFailed}, []int{1, 0, 1})
		expect.Says(t, failed.LastError, "refused by the test")

		membertest.Refuse[replica.BeginSession](t, c.Filters[b], replica.KindOverloaded, 1) // a busy vnode is asked again
		one := repair(reports.RepairScope{Partition: &p, BucketType: "other"})
		for i, k := range keys {
			expect.Equal(t, fmt.Sprint("repaired ", k), membertest.Holds(b, k), i == 0)
		}
		all := repair(reports.RepairScope{})
		expect.Equal(t, "progress", all, reports.RepairProgress{
			SessionsTotal: len(pairs), SessionsDone: len(pairs), KeysDiffered: 3, ObjectsSent: 3,
			BytesSent: max(all.BytesSent, 1), BytesRead: max(all.BytesRead, 1),
		})
		totals := a.Transfers().AntiEntropy
		expect.Equal(t, "totals", totals, reports.AntiEntropyTotals{
			Sessions: int64(len(pairs) + 1), SessionsFailed: 1, ObjectsSent: 4, KeysDiffered: 4,
			BytesSent: one.BytesSent + all.BytesSent, BytesRead: max(totals.BytesRead, one.BytesRead+all.BytesRead), Oldest: totals.Oldest,
		})
	})
	t.Run("verify with an owner that fails once", func(t *testing.T) {
		c.Set(t, func(s *state.Settings) { s.TransferConcurrency = 1 })
		membertest.Refuse[replica.ScanHeads](t, c.Filters[b], replica.KindStorage, 1)
		expect.Equal(t, "failures", len(membertest.Verify(t, a, reports.RepairScope{}, false).Unreachable), 1)
	})
	t.Run("trees", func(t *testing.T) {
		unindexed := []replica.Key{membertest.KeyIn(a, "default", p), membertest.KeyIn(a, "default", q)}
		// A deletion lacks its entry. A value has none anyway, and shows in the sums.
		dot := causal.Dot{Actor: replica.NewActor(1<<20, 2), Counter: 1}
		deletion := causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: dot, Tombstone: true}))
		membertest.SetRecord(t, b.Store.Engine(), membertest.DataKey(p, unindexed[0]), deletion)
		membertest.SetRecord(t, b.Store.Engine(), membertest.DataKey(q, unindexed[1]), deletion)
		membertest.SetRecord(t, b.Store.Engine(), membertest.DataKey(q, membertest.KeyIn(a, "default", q)), membertest.Object(1))
		var sum reports.TreeProgress
		expect.NoError(t, b.CheckTrees(ctx, nil, func(p reports.TreeProgress) {
			p.Wrong = append(sum.Wrong, p.Wrong...)
			sum = p
		}))
		expect.Equal(t, "progress", sum, reports.TreeProgress{PartitionsTotal: 8, PartitionsDone: 8, KeysChecked: 8, EntriesWrong: 2, SumsWrong: 1, Wrong: unindexed})
	})
	t.Run("Close ends a request", func(t *testing.T) {
		held := membertest.Hold[replica.BeginSession](t, c.Filters[b])
		result := wait.Async(func() error { return a.Repair(ctx, reports.RepairScope{}, func(reports.RepairProgress) {}) })
		wait.Receive(t, "a comparison", held)
		membertest.Stop(t, a)
		expect.FailsWith(t, "repair", wait.Receive(t, "the end", result), replica.KindUnavailable)
	})
}

// With n=all, Repair and Verify include the members that hold copies.
func TestRepairOfCopies(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 1)
	a := c.Members[0]
	b := membertest.Start(t, "b", a.Endpoints().GRPC)
	c.Create(t, replica.NewBucketTypeEverywhere("all", 1))
	membertest.Connect(t, a, b)
	k, scope := membertest.KeyIn(a, "all", 7), reports.RepairScope{Partition: new(ring.PartitionID(7))}
	expect.NoError(t, a.Repair(t.Context(), scope, func(reports.RepairProgress) {}))
	membertest.StoreAt(t, a, k)
	expect.Equal(t, "keys that differ", membertest.Verify(t, a, scope, false).KeysDiffer, 1)
	expect.NoError(t, a.Repair(t.Context(), scope, func(reports.RepairProgress) {}))
	expect.Equal(t, "the copy has the key", membertest.Holds(b, k), true)
}

// Both owners lose their stores. They answer no reads until an operator accepts the loss, which is possible only
// after a comparison with the other owner.
func TestAcceptingALoss(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	for _, m := range c.Members {
		membertest.Stop(t, m)
		expect.NoError(t, os.RemoveAll(m.Path("store")))
		m.Config.StartWithin = 0
	}
	accept := func(m *membertest.Member, p ring.PartitionID) (last reports.IncompleteProgress) {
		expect.NoError(t, m.RepairIncomplete(t.Context(), &p, func(p reports.IncompleteProgress) { last = p }))
		return last
	}
	refuses := func(m *membertest.Member, words string) {
		t.Helper()
		if p := accept(m, 3); len(p.Accepted)+len(p.Complete) > 0 || !strings.Contains(fmt.Sprint(p.Failed), words) {
			t.Errorf("got %+v, want a failure with %q", p, words)
		}
		expect.FailsWith(t, "read", membertest.FailureOf(membertest.Ask(t, m, m, 3, replica.Read{Key: membertest.Key("k")})), replica.KindUnavailable)
	}
	a := membertest.StartConfig(t, c.Members[0].Config)
	refuses(a, "can't be reached")
	wait.Until(t, "the losses are known", func() bool { return a.Incomplete().Mending == 8 })

	config := c.Members[1].Config
	config.Join = []string{a.Endpoints().GRPC}
	b := membertest.StartConfig(t, config)
	wait.Until(t, "the starts are counted", func() bool { return a.Self().StartCommitted && b.Self().StartCommitted })
	membertest.Connect(t, a, b)
	wait.Until(t, "the partition is stuck", func() bool { return slices.Contains(a.Incomplete().Stuck, 3) })
	b.Serving().Store(false)
	refuses(a, "stopping")
	b.Serving().Store(true)
	expect.Equal(t, "progress", accept(a, 3), reports.IncompleteProgress{PartitionsTotal: 1, Accepted: []ring.PartitionID{3}})
	expect.NoError(t, membertest.FailureOf(membertest.Ask(t, a, a, 3, replica.Read{Key: membertest.Key("k")})))
	expect.FailsWith(t, "another partition", membertest.FailureOf(membertest.Ask(t, a, a, 4, replica.Read{Key: membertest.Key("k")})), replica.KindUnavailable)
	expect.Equal(t, "a second request", accept(a, 3), reports.IncompleteProgress{})
	p := accept(b, 3) // b now has a complete source, and needs to accept nothing
	expect.Equal(t, "complete partitions", len(p.Complete), p.PartitionsTotal)
}
