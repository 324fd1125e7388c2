package nodetest

import (
	"encoding/json"
	"log/slog"
	"os"
	"slices"
	"testing"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	clusterID  = "test"
	partitions = 8
	// address is where the members claim to be. Nothing dials it.
	address = "127.0.0.1:1"
)

// Idle returns a cluster node that was never started, and its data directory. The node serves a
// cluster state and adopts newer ones, but it has no leader and no gossip.
//
// The cluster has the node's own member, plus one member for each ID in the argument others. Every
// member owns all 8 partitions, and the node's member is the first owner. The bucket types are the
// default one and "lone", which has n=1.
func Idle(t *testing.T, others ...ring.MemberID) (*cluster.Node, *datadir.Dir) {
	t.Helper()
	dir := openDir(t)
	node, err := cluster.New(cluster.Config{
		Dir:    dir,
		Name:   dir.Name(),
		GRPC:   address,
		Weight: 1,
		Role:   state.RoleStorage,
		Logger: slog.New(slog.DiscardHandler),
	}, nil)
	must(t, err)
	encoded, err := stateOf(t, append([]ring.MemberID{dir.ID()}, others...)).Encode()
	must(t, err)
	must(t, node.Adopt(encoded))
	return node, dir
}

// openDir returns a new data directory that belongs to the cluster.
func openDir(t *testing.T) *datadir.Dir {
	path := t.TempDir()
	dir, err := datadir.Open(path, "a")
	must(t, err)
	must(t, dir.Close())

	// Write the cluster's ID into the identity file by hand. A node does that when it starts, but
	// this one never starts.
	file := dir.Path("identity.json")
	raw, err := os.ReadFile(file)
	must(t, err)
	var identity map[string]any
	must(t, json.Unmarshal(raw, &identity))
	identity["cluster_id"] = clusterID
	delete(identity, "checksum")
	raw, err = json.Marshal(identity)
	must(t, err)
	must(t, os.WriteFile(file, raw, 0o600))

	dir, err = datadir.Open(path, "a")
	must(t, err)
	t.Cleanup(func() { must(t, dir.Close()) })
	return dir
}

func stateOf(t *testing.T, owners []ring.MemberID) *state.State {
	member := func(i int) state.Member {
		return state.Member{
			ID:     owners[i],
			Name:   string(rune('a' + i)),
			GRPC:   address,
			Weight: 1,
			Role:   state.RoleStorage,
			Placed: true,
		}
	}
	s, err := state.New(clusterID, make([]byte, state.SecretBytes), 1, partitions, len(owners), member(0))
	must(t, err)
	for i, id := range owners {
		s.Members[id] = member(i)
	}
	s.BucketTypes["lone"] = replica.NewBucketType("lone", 1)
	s.Ring, err = s.Ring.WithSlots(ring.Epoch{Generation: 1, Number: 1},
		slices.Repeat([][]ring.MemberID{owners}, partitions))
	must(t, err)
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
