package member

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// verify returns the last progress of Verify, with the differences and failures of all reports.
func verify(t *testing.T, m *Member, scope admin.RepairScope, list bool) (sum admin.VerifyProgress) {
	t.Helper()
	must(t, m.Verify(t.Context(), scope, list, func(p admin.VerifyProgress) {
		p.Differences, p.Unreachable = append(sum.Differences, p.Differences...), append(sum.Unreachable, p.Unreachable...)
		sum = p
	}))
	return sum
}

// Verify, Repair and CheckTrees keep to their scope, add up all partitions, and report every failure once.
func TestRepairRequests(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	c.create(t, replica.NewBucketType("other", 2))
	a, b, ctx := c.members[0], c.members[1], t.Context()
	if len(handoff.Pairs(a.State().Ring, a.dir.ID())) < 4 {
		a, b = b, a
	}
	pairs := handoff.Pairs(a.State().Ring, a.dir.ID())
	p, q := pairs[0].Partition, pairs[1].Partition
	keys := []replica.Key{keyIn(a, "other", p), keyIn(a, "default", p), keyIn(a, "default", q), keyIn(a, "other", q)}
	for _, k := range keys {
		storeAt(t, a, k)
	}
	put(t, a, key("same"), "v")
	repair := func(scope admin.RepairScope) (last admin.RepairProgress) {
		must(t, a.Repair(ctx, scope, func(p admin.RepairProgress) { last = p }))
		return last
	}

	t.Run("wrong scopes", func(t *testing.T) {
		beyond := new(ring.PartitionID(8))
		for kind, scope := range map[replica.Kind]admin.RepairScope{replica.KindInvalid: {Partition: beyond}, replica.KindNotFound: {BucketType: "none"}} {
			failsWith(t, "repair", a.Repair(ctx, scope, func(admin.RepairProgress) {}), kind)
			failsWith(t, "verify", a.Verify(ctx, scope, false, func(admin.VerifyProgress) {}), kind)
		}
		failsWith(t, "trees", a.CheckTrees(ctx, beyond, func(admin.TreeProgress) {}), replica.KindInvalid)
	})
	t.Run("a cancelled request fails", func(t *testing.T) {
		failsWith(t, "repair", a.Repair(cancelled(), admin.RepairScope{}, func(admin.RepairProgress) {}), replica.KindUnavailable)
		failsWith(t, "verify", a.Verify(cancelled(), admin.RepairScope{}, false, func(admin.VerifyProgress) {}), replica.KindUnavailable)
		failsWith(t, "trees", a.CheckTrees(cancelled(), nil, func(admin.TreeProgress) {}), replica.KindUnavailable)
		failsWith(t, "incomplete", a.RepairIncomplete(cancelled(), nil, func(admin.IncompleteProgress) {}), replica.KindUnavailable)
	})
	t.Run("verify", func(t *testing.T) {
		equal(t, "everything", verify(t, a, admin.RepairScope{}, false), admin.VerifyProgress{PartitionsTotal: 8, PartitionsDone: 8, KeysCompared: 5, KeysDiffer: 4})
		found := verify(t, b, admin.RepairScope{BucketType: "other"}, true).Differences
		equal(t, "differences", len(found), 2)
		for _, d := range found {
			if d.Key.Type != "other" || d.Partition != a.State().Partition(d.Key) || d.Copies[0].Owner != a.dir.ID() || !d.Copies[0].Object.Live() || d.Copies[1].Object.Live() {
				t.Errorf("difference: %+v", d)
			}
		}
	})
	t.Run("repair", func(t *testing.T) {
		refuse[replica.BeginExchange](t, c.filters[b], replica.KindStorage, 1)
		failed := repair(admin.RepairScope{Partition: &p})
		equal(t, "sessions", []int{failed.SessionsTotal, failed.SessionsDone, failed.SessionsFailed}, []int{1, 0, 1})
		says(t, failed.LastError, "refused by the test")

		refuse[replica.BeginExchange](t, c.filters[b], replica.KindOverloaded, 1) // a busy vnode is asked again
		one := repair(admin.RepairScope{Partition: &p, BucketType: "other"})
		for i, k := range keys {
			equal(t, fmt.Sprint("repaired ", k), holds(b, k), i == 0)
		}
		all := repair(admin.RepairScope{})
		equal(t, "progress", all, admin.RepairProgress{
			SessionsTotal: len(pairs), SessionsDone: len(pairs), KeysDiffered: 3, ObjectsSent: 3,
			BytesSent: max(all.BytesSent, 1), BytesRead: max(all.BytesRead, 1),
		})
		totals := a.Transfers().AntiEntropy
		equal(t, "totals", totals, admin.AntiEntropyTotals{
			Sessions: int64(len(pairs) + 1), SessionsFailed: 1, ObjectsSent: 4, KeysDiffered: 4,
			BytesSent: one.BytesSent + all.BytesSent, BytesRead: max(totals.BytesRead, one.BytesRead+all.BytesRead), Oldest: totals.Oldest,
		})
	})
	t.Run("verify with an owner that fails once", func(t *testing.T) {
		c.set(t, func(s *state.Settings) { s.TransferConcurrency = 1 })
		refuse[replica.ScanHeads](t, c.filters[b], replica.KindStorage, 1)
		equal(t, "failures", len(verify(t, a, admin.RepairScope{}, false).Unreachable), 1)
	})
	t.Run("trees", func(t *testing.T) {
		unindexed := []replica.Key{keyIn(a, "default", p), keyIn(a, "default", q)}
		// A deletion lacks its entry. A value has none anyway, and shows in the sums.
		dot := causal.Dot{Actor: replica.NewActor(1<<20, 2), Counter: 1}
		deletion := causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: dot, Tombstone: true}))
		setRecord(t, b.data.Engine(), dataKey(p, unindexed[0]), deletion)
		setRecord(t, b.data.Engine(), dataKey(q, unindexed[1]), deletion)
		setRecord(t, b.data.Engine(), dataKey(q, keyIn(a, "default", q)), object(1))
		var sum admin.TreeProgress
		must(t, b.CheckTrees(ctx, nil, func(p admin.TreeProgress) {
			p.Wrong = append(sum.Wrong, p.Wrong...)
			sum = p
		}))
		equal(t, "progress", sum, admin.TreeProgress{PartitionsTotal: 8, PartitionsDone: 8, KeysChecked: 8, EntriesWrong: 2, SumsWrong: 1, Wrong: unindexed})
	})
	t.Run("Close ends a request", func(t *testing.T) {
		held := hold[replica.BeginExchange](t, c.filters[b])
		result := async(func() error { return a.Repair(ctx, admin.RepairScope{}, func(admin.RepairProgress) {}) })
		receive(t, "a comparison", held)
		stop(t, a)
		failsWith(t, "repair", receive(t, "the end", result), replica.KindUnavailable)
	})
}

// With n=all, Repair and Verify include the members that hold copies.
func TestRepairOfCopies(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	a := c.members[0]
	b := startMember(t, "b", a.Endpoints().GRPC)
	c.create(t, replica.NewBucketTypeEverywhere("all", 1))
	connect(t, a, b)
	k, scope := keyIn(a, "all", 7), admin.RepairScope{Partition: new(ring.PartitionID(7))}
	must(t, a.Repair(t.Context(), scope, func(admin.RepairProgress) {}))
	storeAt(t, a, k)
	equal(t, "keys that differ", verify(t, a, scope, false).KeysDiffer, 1)
	must(t, a.Repair(t.Context(), scope, func(admin.RepairProgress) {}))
	equal(t, "the copy has the key", holds(b, k), true)
}

// Both owners lose their stores. They answer no reads until an operator accepts the loss, which is possible only
// after a comparison with the other owner.
func TestAcceptingALoss(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	for _, m := range c.members {
		stop(t, m)
		must(t, os.RemoveAll(m.dir.Path("store")))
		m.config.StartWithin = 0
	}
	accept := func(m *Member, p ring.PartitionID) (last admin.IncompleteProgress) {
		must(t, m.RepairIncomplete(t.Context(), &p, func(p admin.IncompleteProgress) { last = p }))
		return last
	}
	refuses := func(m *Member, words string) {
		t.Helper()
		if p := accept(m, 3); len(p.Accepted)+len(p.Complete) > 0 || !strings.Contains(fmt.Sprint(p.Failed), words) {
			t.Errorf("got %+v, want a failure with %q", p, words)
		}
		failsWith(t, "read", failureOf(ask(t, m, m, 3, replica.Read{Key: key("k")})), replica.KindUnavailable)
	}
	a := startConfig(t, c.members[0].config)
	refuses(a, "can't be reached")
	wait.Until(t, "the losses are known", func() bool { return a.Incomplete().Mending == 8 })

	config := c.members[1].config
	config.Join = []string{a.Endpoints().GRPC}
	b := startConfig(t, config)
	wait.Until(t, "the starts are counted", func() bool { return a.Self().StartCommitted && b.Self().StartCommitted })
	connect(t, a, b)
	wait.Until(t, "the partition is stuck", func() bool { return slices.Contains(a.Incomplete().Stuck, 3) })
	b.serving.Store(false)
	refuses(a, "stopping")
	b.serving.Store(true)
	equal(t, "progress", accept(a, 3), admin.IncompleteProgress{PartitionsTotal: 1, Accepted: []ring.PartitionID{3}})
	must(t, failureOf(ask(t, a, a, 3, replica.Read{Key: key("k")})))
	failsWith(t, "another partition", failureOf(ask(t, a, a, 4, replica.Read{Key: key("k")})), replica.KindUnavailable)
	equal(t, "a second request", accept(a, 3), admin.IncompleteProgress{})
	p := accept(b, 3) // b now has a complete source, and needs to accept nothing
	equal(t, "complete partitions", len(p.Complete), p.PartitionsTotal)
}
