package member

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// snapshotOf stops a member, and returns a configuration for a copy of its directory.
func snapshotOf(t *testing.T, m *Member) Config {
	t.Helper()
	stop(t, m)
	config := m.config
	config.DataDir = t.TempDir()
	config.Join = nil
	must(t, os.CopyFS(config.DataDir, os.DirFS(m.config.DataDir)))
	return config
}

// startBeside starts a member with the address of another one in --join.
func startBeside(t *testing.T, config Config, other *Member) *Member {
	t.Helper()
	config.Join = []string{other.Endpoints().GRPC}
	return startConfig(t, config)
}

// putOnMajority writes a value while one owner of three is down.
func putOnMajority(t *testing.T, m *Member, k replica.Key, value string) {
	t.Helper()
	w := writeOf(k, value)
	w.Options = replica.Options{Timeout: time.Minute}
	wait.For(t, "a write is acknowledged", func(ctx context.Context) error { return errOf(m.Write(ctx, w)) })
}

// Two of three members are put back from snapshots, and acknowledge writes. Only then does the third
// come back, from a later snapshot.
func TestWritesAfterARestoreOutlastALaterSnapshot(t *testing.T) {
	t.Parallel()
	members := startCluster(t, 3).members
	a, b, c := members[0], members[1], members[2]
	must(t, createStrict(t, a, "strict", 3))
	share(t, members...)
	for _, m := range members {
		wait.Until(t, "three members vote", func() bool { return m.node.Status().Voters == 3 })
	}
	strictKey := func(i int) replica.Key { return replica.Key{Type: "strict", Bucket: "b", Key: fmt.Sprint(i)} }
	const strictKeys = 16
	put(t, a, keyIn(a, "default", 3), "before the snapshots")

	snapshotB := snapshotOf(t, b)
	snapshotA := snapshotOf(t, a)
	a = startBeside(t, a.config, c)
	for i := range 5 * strictKeys {
		putOnMajority(t, a, keyIn(a, "default", 3), "between the snapshots")
		putOnMajority(t, a, strictKey(i%strictKeys), "between the snapshots")
	}
	// This repair fails for b, but puts the writes of a into the seen vector of c.
	_ = a.Repair(t.Context(), admin.RepairScope{Partition: new(ring.PartitionID(3))}, func(admin.RepairProgress) {})
	snapshotC := snapshotOf(t, c)
	stop(t, a)

	snapshotB.StartWithin = 0
	b = startConfig(t, snapshotB)
	a = startBeside(t, snapshotA, b)
	var plainKeys []replica.Key
	for i := range strictKeys {
		plainKeys = append(plainKeys, keyIn(a, "default", 3))
		putOnMajority(t, a, plainKeys[i], "after the restore")
		putOnMajority(t, a, strictKey(i), "after the restore")
	}
	wait.Until(t, "the start of b is recorded", b.node.Committed)
	startBeside(t, snapshotC, a)
	wait.For(t, "a repair succeeds", func(ctx context.Context) error {
		return a.Repair(ctx, admin.RepairScope{}, func(admin.RepairProgress) {})
	})
	strict := strictClientOf(t, a, "strict")
	for i, k := range plainKeys {
		equal(t, "values of a plain key", values(t, a, k), []string{"after the restore"})
		equal(t, "value of a strict key", strict.value(strictKey(i).Key), "after the restore")
	}
}

// A gateway keeps running while its cluster is put back from a snapshot.
func TestGatewayJoinsARestoredClusterAgain(t *testing.T) {
	t.Parallel()
	storage := startCluster(t, 1).members[0]
	snapshot := snapshotOf(t, storage)
	storage = startConfig(t, storage.config)
	config := configOf(t, "front", storage.Endpoints().GRPC)
	config.Role = state.RoleGateway
	gateway, err := Supervise(t.Context(), config)
	must(t, err)
	t.Cleanup(func() { must(t, gateway.Close()) })
	former := gateway.Current()

	snapshot.Listen = storage.Endpoints().GRPC
	stop(t, storage)
	storage = startConfig(t, snapshot)
	wait.Until(t, "the gateway has restarted or failed", func() bool { return gateway.Current() != former || len(gateway.Failed()) > 0 })
	if len(gateway.Failed()) > 0 {
		t.Fatal(<-gateway.Failed())
	}
	wait.For(t, "the gateway takes a write", func(ctx context.Context) error {
		return errOf(gateway.Client().Bucket("b").Put(ctx, "k", []byte("v")))
	})
	equal(t, "the generation", storage.State().Ring.Epoch().Generation, 1)
}
