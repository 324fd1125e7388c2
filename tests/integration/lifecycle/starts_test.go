package lifecycle_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/member/data"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A process with an older copy of a data directory speaks to a member that it never spoke to before. The
// cluster state has counted a later start, so the process is refused.
func TestAgreedStartIsHeldAgainstAnOlderCopy(t *testing.T) {
	t.Parallel()
	addr := membertest.Occupy(t)
	m := membertest.Start(t, "a")
	older := ring.MemberID{1}
	for _, c := range []state.Command{
		{AddMember: &state.AddMember{Member: state.Member{ID: older, Name: "b", GRPC: addr, Weight: 1, Role: state.RoleGateway}}},
		{StartMember: &state.StartMember{ID: older, Nonce: "n", GRPC: addr, Weight: 1}},
	} {
		if err := m.Apply(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	c := peer.DefaultConfig()
	c.Self = older
	c.ClusterID = func() string { return m.State().ClusterID }
	c.StartCount = func() uint64 { return 0 }
	c.AgreedStarts = func(ring.MemberID) uint64 { return 0 }
	c.Epoch = func() ring.Epoch { return m.State().Ring.Epoch() }
	c.Resolve = func(ring.MemberID) (string, bool) { return m.Endpoints().GRPC, true }
	peers, err := peer.New(c)
	if err != nil {
		t.Fatal(err)
	}
	defer peers.Close()
	outcome := make(chan error, 1)
	peers.Send(replica.Envelope{ID: 1, To: m.ID, Message: replica.BeginSession{}}, func(_ replica.Envelope, err error) { outcome <- err })
	if err := <-outcome; err == nil || !strings.Contains(err.Error(), "start 1 is recorded") {
		t.Errorf("a request of its: %v", err)
	}
}

// A vnode keeps its actor after a clean stop, but only if the cluster state has counted the new start,
// and another member has seen the previous one.
func TestRestarts(t *testing.T) {
	t.Parallel()
	m := membertest.StartCluster(t, 1).Members[0]
	witness := membertest.Start(t, "witness", m.Endpoints().GRPC)
	var keys []replica.Key
	actor := func() causal.Actor {
		k := membertest.KeyIn(m, "default", 3)
		keys = append(keys, k)
		membertest.Put(t, m, k, "v")
		return membertest.Get(t, m, k).Siblings[0].Dot.Actor
	}
	restart := func(within time.Duration) {
		membertest.Stop(t, m)
		config := m.Config
		config.Name, config.StartWithin = "", within
		config.Join = []string{witness.Endpoints().GRPC}
		m = membertest.StartConfig(t, config)
		expect.Equal(t, "name", m.Name(), "a")
	}
	first := actor()
	wait.Until(t, "the witness sees the member", func() bool { return witness.Node.Alive()[m.ID] })
	restart(time.Minute)
	expect.Equal(t, "actor after a counted start", actor(), first)

	restart(0)
	if actor() == first {
		t.Error("the actor survived a start that was not counted")
	}
	for _, k := range keys {
		expect.Equal(t, "values", membertest.Values(t, m, k), []string{"v"})
	}

	// The store goes back to an earlier clean stop. By the count of starts alone, it would seem to be up to date.
	membertest.Stop(t, m)
	backup := t.TempDir()
	expect.NoError(t, os.CopyFS(backup, os.DirFS(m.Path("store"))))
	restart(time.Minute)
	membertest.Put(t, m, membertest.KeyIn(m, "default", 3), "lost")
	wait.Until(t, "the witness has seen the write", func() bool {
		own, _ := m.Node.Position()
		seen, _ := witness.Peers.Seen(m.ID)
		return seen == own
	})
	membertest.Stop(t, m)
	expect.NoError(t, os.RemoveAll(m.Path("store")))
	expect.NoError(t, os.CopyFS(m.Path("store"), os.DirFS(backup)))
	restart(0)
	expect.Equal(t, "a rolled-back store begins a new era", eraOfStore(m), 1)
}

func eraOfStore(m *membertest.Member) uint64 {
	position, _ := m.Node.Position()
	return position >> cluster.StoreEraShift
}

// TestStartWaitsForRoom starts a member on a full disk. The member logs that once, and goes on by itself when
// there is room. It can also be told to end before that.
func TestStartWaitsForRoom(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root mounts a small file system")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Skipf("no small file system: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	var log bytes.Buffer
	config := member.DefaultConfig()
	config.Name, config.DataDir, config.Bootstrap = "m", filepath.Join(dir, "data"), true
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))

	ctx, cancel := context.WithTimeout(t.Context(), 3*membertest.RoomTick)
	defer cancel()
	if _, err := member.Start(ctx, config); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a start that was told to end: %v", err)
	}
	if n := strings.Count(log.String(), "the disk is full"); n != 1 {
		t.Errorf("it was told %d times:\n%s", n, &log)
	}

	started := make(chan error, 1)
	go func() { started <- data.WaitForSpace(t.Context(), config.DataDir, config.Logger) }()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size=8m"); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-started:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("there is room, and the start still waits")
	}
}
