package member

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/member/data"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A process with an older copy of a data directory speaks to a member that it never spoke to before. The
// cluster state has counted a later start, so the process is refused.
func TestAgreedStartIsHeldAgainstAnOlderCopy(t *testing.T) {
	t.Parallel()
	addr := occupy(t)
	m := startMember(t, "a")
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
	peers.Send(replica.Envelope{ID: 1, To: m.dir.ID(), Message: replica.BeginExchange{}}, func(_ replica.Envelope, err error) { outcome <- err })
	if err := <-outcome; err == nil || !strings.Contains(err.Error(), "start 1 is recorded") {
		t.Errorf("a request of its: %v", err)
	}
}

// The configuration reaches the cluster state and the listeners, and a second process disturbs nothing.
func TestStartAppliesTheConfig(t *testing.T) {
	t.Parallel()
	config := configOf(t, "a")
	config.Zone, config.Weight, config.Partitions, config.Replicas, config.WireMax = "z", 3, 16, 1, wire.VersionMin
	config.ClientsMax, config.SweepEvery = 1, time.Millisecond
	config.GossipKey, config.BootstrapWait = base64.StdEncoding.EncodeToString([]byte("0123456789abcdef")), time.Hour

	// A start that fails releases the directory.
	broken := config
	broken.HTTP = occupy(t)
	says(t, errOf(Start(t.Context(), broken)), "--http")
	broken.Listen = broken.HTTP
	must(t, Endpoints{}.write(config.DataDir)) // as a killed process leaves them
	says(t, errOf(Start(t.Context(), broken)), "--listen")
	says(t, errOf(ReadEndpoints(config.DataDir)), "no member is serving")
	broken.Weight = 0
	says(t, errOf(Start(t.Context(), broken)), "--weight")

	m := startConfig(t, config)
	says(t, errOf(Start(t.Context(), config)), "in use")
	at, err := ReadEndpoints(config.DataDir)
	must(t, err)
	got := m.State().Members[m.Self().ID]
	equal(t, "member", got, state.Member{
		ID: m.dir.ID(), Name: "a", GRPC: at.GRPC, Gossip: at.Gossip, HTTP: at.HTTP, Zone: "z", Weight: 3, Role: state.RoleStorage,
		Starts: 1, WireVersion: wire.VersionMin, Capabilities: state.ReleaseCapabilities, Nonce: got.Nonce, JoinedAt: got.JoinedAt,
	})
	// A single member shows no effect of these two settings. Package cluster tests their effects.
	passed := reflect.ValueOf(m.node).Elem().FieldByName("config")
	equal(t, "gossip key", string(passed.FieldByName("GossipKey").Bytes()), "0123456789abcdef")
	equal(t, "bootstrap wait", time.Duration(passed.FieldByName("BootstrapWait").Int()), time.Hour)
	equal(t, "partitions", m.State().Ring.Partitions(), 16)
	equal(t, "repair before the first commit", m.Repair(t.Context(), admin.RepairScope{}, func(admin.RepairProgress) {}), m.State().CheckOwners())

	for _, want := range []codes.Code{codes.OK, codes.ResourceExhausted} {
		conn, err := grpc.NewClient("passthrough:///"+at.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
		must(t, err)
		defer conn.Close()
		equal(t, "client", status.Code(errOf(ringdv1.NewAdminClient(conn).Status(t.Context(), &ringdv1.StatusRequest{}))), want)
		r, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{})
		must(t, err)
		equal(t, "health", r.Status, healthpb.HealthCheckResponse_SERVING)
	}
	for listener, addr := range map[string]string{"http": at.HTTP, "gossip": at.Gossip} {
		conn, err := net.Dial("tcp", addr)
		must(t, err)
		if listener == "http" {
			fmt.Fprint(conn, "GET /readyz HTTP/1.1\r\nHost: a\r\n\r\n")
			line, _ := bufio.NewReader(conn).ReadString('\n')
			equal(t, "ready without owners", line, "HTTP/1.1 200 OK\r\n")
		}
		wait.Until(t, "the connection counts as unused", func() bool {
			return metric(t, m.observer.Registry(), "connections", listener, connlimit.Unused.String()) > 0
		})
		must(t, conn.Close())
	}

	commitAll(t, m, nil)
	for name, ttl := range map[string]time.Duration{"expired": -time.Second, "live": time.Hour} {
		w := writeOf(key(name), "v")
		w.Expiry = time.Now().Add(ttl).UnixMilli()
		must(t, errOf(m.Write(t.Context(), w)))
	}
	wait.Until(t, "the sweep deletes a key", func() bool { return m.metrics.Expired.Load() > 0 })
	equal(t, "values", values(t, m, key("live")), []string{"v"})
}

// A vnode keeps its actor after a clean stop, but only if the cluster state has counted the new start,
// and another member has seen the previous one.
func TestRestarts(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1).members[0]
	witness := startMember(t, "witness", m.Endpoints().GRPC)
	var keys []replica.Key
	actor := func() causal.Actor {
		k := keyIn(m, "default", 3)
		keys = append(keys, k)
		put(t, m, k, "v")
		return get(t, m, k).Siblings[0].Dot.Actor
	}
	restart := func(within time.Duration) {
		stop(t, m)
		config := m.config
		config.Name, config.StartWithin = "", within
		config.Join = []string{witness.Endpoints().GRPC}
		m = startConfig(t, config)
		equal(t, "name", m.Name(), "a")
	}
	first := actor()
	wait.Until(t, "the witness sees the member", func() bool { return witness.node.Alive()[m.dir.ID()] })
	restart(time.Minute)
	equal(t, "actor after a counted start", actor(), first)

	restart(0)
	if actor() == first {
		t.Error("the actor survived a start that was not counted")
	}
	for _, k := range keys {
		equal(t, "values", values(t, m, k), []string{"v"})
	}

	// The store goes back to an earlier clean stop. By the count of starts alone, it would seem to be up to date.
	stop(t, m)
	backup := t.TempDir()
	must(t, os.CopyFS(backup, os.DirFS(m.dir.Path("store"))))
	restart(time.Minute)
	put(t, m, keyIn(m, "default", 3), "lost")
	wait.Until(t, "the witness has seen the write", func() bool {
		own, _ := m.node.Position()
		seen, _ := witness.peers.Seen(m.dir.ID())
		return seen == own
	})
	stop(t, m)
	must(t, os.RemoveAll(m.dir.Path("store")))
	must(t, os.CopyFS(m.dir.Path("store"), os.DirFS(backup)))
	restart(0)
	equal(t, "a rolled-back store begins a new era", eraOfStore(m), 1)
}

func eraOfStore(m *Member) uint64 {
	position, _ := m.node.Position()
	return position >> cluster.StoreEraShift
}

// Package cluster recognises the refusals of another cluster and of another raft log.
func TestRefusalsOfStrangers(t *testing.T) {
	t.Parallel()
	quick := func(c *Config) { c.StartWithin = 0 }
	a, b := startMemberWith(t, "a", quick), startMemberWith(t, "b", quick)
	_, err := clusterTransport{a.peers}.Call(t.Context(), b.Endpoints().GRPC, "state", nil)
	equal(t, "field", failsWith(t, "call", err, replica.KindPrecondition).Field, "cluster")
	joined := startMember(t, "c", a.Endpoints().GRPC)
	if _, err := (clusterTransport{joined.peers}).DialRaft(t.Context(), a.dir.ID(), a.Endpoints().GRPC, "another"); !errors.Is(err, cluster.ErrOtherLog) {
		t.Errorf("dialing another log: %v", err)
	}
	addrs, err := clusterTransport{}.Lookup(t.Context(), "localhost:7")
	must(t, err)
	equal(t, "a name resolves with its port", slices.Contains(addrs, "127.0.0.1:7"), true)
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
	config := DefaultConfig()
	config.Name, config.DataDir, config.Bootstrap = "m", filepath.Join(dir, "data"), true
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))

	ctx, cancel := context.WithTimeout(t.Context(), 3*roomTick)
	defer cancel()
	if _, err := Start(ctx, config); !errors.Is(err, context.DeadlineExceeded) {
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
