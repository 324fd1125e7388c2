package lifecycle_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// snapshotOf stops a member, and returns a configuration for a copy of its directory.
func snapshotOf(t *testing.T, m *membertest.Member) member.Config {
	t.Helper()
	membertest.Stop(t, m)
	config := m.Config
	config.DataDir = t.TempDir()
	config.Join = nil
	expect.NoError(t, os.CopyFS(config.DataDir, os.DirFS(m.Config.DataDir)))
	return config
}

// startBeside starts a member with the address of another one in --join.
func startBeside(t *testing.T, config member.Config, other *membertest.Member) *membertest.Member {
	t.Helper()
	config.Join = []string{other.Endpoints().GRPC}
	return membertest.StartConfig(t, config)
}

// putOnMajority writes a value while one owner of three is down.
func putOnMajority(t *testing.T, m *membertest.Member, k replica.Key, value string) {
	t.Helper()
	w := membertest.WriteOf(k, value)
	w.Options = replica.Options{Timeout: time.Minute}
	wait.For(t, "a write is acknowledged", func(ctx context.Context) error { return expect.ErrOf(m.Write(ctx, w)) })
}

// Two of three members are put back from snapshots, and acknowledge writes. Only then does the third
// come back, from a later snapshot.
func TestWritesAfterARestoreOutlastALaterSnapshot(t *testing.T) {
	t.Parallel()
	members := membertest.StartCluster(t, 3).Members
	a, b, c := members[0], members[1], members[2]
	expect.NoError(t, membertest.CreateStrict(t, a, "strict", 3))
	membertest.Share(t, members...)
	for _, m := range members {
		wait.Until(t, "three members vote", func() bool { return m.Node.Status().Voters == 3 })
	}
	strictKey := func(i int) replica.Key { return replica.Key{Type: "strict", Bucket: "b", Key: fmt.Sprint(i)} }
	const strictKeys = 16
	membertest.Put(t, a, membertest.KeyIn(a, "default", 3), "before the snapshots")

	snapshotB := snapshotOf(t, b)
	snapshotA := snapshotOf(t, a)
	a = startBeside(t, a.Config, c)
	for i := range 5 * strictKeys {
		putOnMajority(t, a, membertest.KeyIn(a, "default", 3), "between the snapshots")
		putOnMajority(t, a, strictKey(i%strictKeys), "between the snapshots")
	}
	// This repair fails for b, but puts the writes of a into the seen vector of c.
	_ = a.Repair(t.Context(), reports.RepairScope{Partition: new(ring.PartitionID(3))}, func(reports.RepairProgress) {})
	snapshotC := snapshotOf(t, c)
	membertest.Stop(t, a)

	snapshotB.StartWithin = 0
	b = membertest.StartConfig(t, snapshotB)
	a = startBeside(t, snapshotA, b)
	var plainKeys []replica.Key
	for i := range strictKeys {
		plainKeys = append(plainKeys, membertest.KeyIn(a, "default", 3))
		putOnMajority(t, a, plainKeys[i], "after the restore")
		putOnMajority(t, a, strictKey(i), "after the restore")
	}
	wait.Until(t, "the start of b is recorded", b.Node.Committed)
	startBeside(t, snapshotC, a)
	wait.For(t, "a repair succeeds", func(ctx context.Context) error {
		return a.Repair(ctx, reports.RepairScope{}, func(reports.RepairProgress) {})
	})
	strict := membertest.StrictClientOf(t, a, "strict")
	for i, k := range plainKeys {
		expect.Equal(t, "values of a plain key", membertest.Values(t, a, k), []string{"after the restore"})
		expect.Equal(t, "value of a strict key", strict.Value(strictKey(i).Key), "after the restore")
	}
}

// A gateway keeps running while its cluster is put back from a snapshot.
func TestGatewayJoinsARestoredClusterAgain(t *testing.T) {
	t.Parallel()
	storage := membertest.StartCluster(t, 1).Members[0]
	snapshot := snapshotOf(t, storage)
	storage = membertest.StartConfig(t, storage.Config)
	config := membertest.ConfigOf(t, "front", storage.Endpoints().GRPC)
	config.Role = state.RoleGateway
	gateway, err := member.Supervise(t.Context(), config)
	expect.NoError(t, err)
	t.Cleanup(func() { expect.NoError(t, gateway.Close()) })
	former := gateway.Current()

	snapshot.Listen = storage.Endpoints().GRPC
	membertest.Stop(t, storage)
	storage = membertest.StartConfig(t, snapshot)
	wait.Until(t, "the gateway has restarted or failed", func() bool { return gateway.Current() != former || len(gateway.Failed()) > 0 })
	if len(gateway.Failed()) > 0 {
		t.Fatal(<-gateway.Failed())
	}
	wait.For(t, "the gateway takes a write", func(ctx context.Context) error {
		return expect.ErrOf(gateway.Client().Bucket("b").Put(ctx, "k", []byte("v")))
	})
	expect.Equal(t, "the generation", storage.State().Ring.Epoch().Generation, 1)
}
