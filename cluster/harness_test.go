package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// host is a member across its restarts.
type host struct {
	t         *testing.T
	net       *fakeNet
	name      string
	path      string
	addr      string
	node      *Node
	dir       *datadir.Dir
	transport *fakeTransport
	// memberlist has the delegates of the member's gossip, through which a test can play memberlist.
	memberlist *memberlist.Config
	// change receives a value after each change that OnChange reports. It has room for one.
	change chan struct{}
}

func newHost(t *testing.T, f *fakeNet, name string) *host {
	h := &host{t: t, net: f, name: name, path: filepath.Join(t.TempDir(), name), addr: name + ":1"}
	t.Cleanup(h.stop)
	return h
}

// prepare opens the directory and makes the node, but does not start it.
func (h *host) prepare(change ...func(*Config)) error {
	dir, err := datadir.Open(h.path, h.name)
	if err != nil {
		return err
	}
	c := Config{
		Dir: dir, Name: h.name, GRPC: h.addr, HTTP: h.addr + "1", Gossip: "127.0.0.1:0", Weight: 1,
		Role: state.RoleStorage, WireVersion: 5, Capabilities: state.ReleaseCapabilities,
		Partitions: 16, Replicas: 3, Logger: slog.New(slog.DiscardHandler), heartbeat: 200 * time.Millisecond,
		tuneGossip: func(m *memberlist.Config) {
			h.memberlist = m
			m.ProbeInterval, m.ProbeTimeout, m.GossipInterval = 200*time.Millisecond, 100*time.Millisecond, 20*time.Millisecond
		},
	}
	for _, f := range change {
		f(&c)
	}
	h.dir, h.change = dir, make(chan struct{}, 1)
	h.transport = &fakeTransport{net: h.net, addr: c.GRPC}
	if h.transport.node, err = New(c, h.transport); err != nil {
		return errors.Join(err, dir.Close())
	}
	h.node = h.transport.node
	h.node.OnChange(func() {
		select {
		case h.change <- struct{}{}:
		default:
		}
	})
	h.net.mu.Lock()
	h.net.mu.hosts[c.GRPC] = h.transport
	h.net.mu.Unlock()
	return nil
}

// try starts the member. If it is refused, try closes its directory again.
func (h *host) try(change ...func(*Config)) error {
	if err := h.prepare(change...); err != nil {
		return err
	}
	err := h.node.Start(within(h.t))
	if err != nil {
		h.stop()
	}
	return err
}

func (h *host) start(change ...func(*Config)) {
	h.t.Helper()
	if err := h.try(change...); err != nil {
		h.t.Fatalf("%s: %v", h.name, err)
	}
}

// stop ends the member and closes its directory. For raft, this is like a crash.
func (h *host) stop() {
	if h.node == nil {
		return
	}
	h.net.mu.Lock()
	if h.net.mu.hosts[h.transport.addr] == h.transport {
		delete(h.net.mu.hosts, h.transport.addr)
	}
	h.net.mu.Unlock()
	if err := errors.Join(h.node.Close(), h.node.Close(), h.transport.Close(), h.dir.Close()); err != nil {
		h.t.Errorf("stopping %s: %v", h.name, err)
	}
	h.node = nil
}

// await waits for a condition. It fails at once if the member ends.
func (h *host) await(what string, ok func() bool) {
	h.t.Helper()
	holds := func() bool {
		if ok() {
			return true
		}
		select {
		case err := <-h.node.Failed():
			h.t.Fatalf("%s: waiting until %s: it ended: %v", h.name, what, err)
		default:
		}
		return false
	}
	if !wait.Holds(holds) {
		h.t.Fatalf("%s: never: %s; alive %v, roles %v", h.name, what, h.node.Alive(), h.node.Roles())
	}
}

func (h *host) started() {
	h.t.Helper()
	if !h.node.WaitStarted(within(h.t)) {
		select {
		case err := <-h.node.Failed():
			h.t.Fatalf("%s: %v", h.name, err)
		default:
			h.t.Fatalf("%s: its start was not agreed on; roles %v", h.name, h.node.Roles())
		}
	}
}

func within(t testing.TB) context.Context {
	// Under the race detector, with other tests beside it, an election can take this long.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func begin(c *Config) { c.Bootstrap = true }

// withoutElections keeps the founder in the lead, also on a slow disk. With the usual timeouts of the tests, a few
// slow syncs end a lead, and then outlast each election.
func withoutElections(c *Config) { c.heartbeat = 10 * time.Second }

func joining(addrs ...string) func(*Config) { return func(c *Config) { c.Join = addrs } }

// newCluster starts n members as one cluster, and waits until all have a vote.
func newCluster(t *testing.T, f *fakeNet, n int, options ...func(*Config)) []*host {
	t.Helper()
	var hosts []*host
	for i := range n {
		h := newHost(t, f, fmt.Sprintf("%s-m%d", t.Name(), i))
		if i == 0 {
			h.start(append(options, begin)...)
		} else {
			h.start(append(options, joining(hosts[0].addr))...)
		}
		hosts = append(hosts, h)
	}
	for _, h := range hosts {
		h.started()
	}
	// The leader counts a new voter before the others have heard of it. Until they have, they can't elect another leader.
	for _, h := range hosts {
		voting(h, n)
	}
	return hosts
}

// voting waits until n members have a vote, as far as h knows.
func voting(h *host, n int) {
	h.t.Helper()
	rolesAre(h, fmt.Sprintf("%d members vote", n), func(roles map[ring.MemberID]string) bool {
		voters := 0
		for _, role := range roles {
			if raftlog.Votes(role) {
				voters++
			}
		}
		return voters == n
	})
}

func follower(t *testing.T, hosts []*host) *host {
	t.Helper()
	return awaitHost(t, hosts, false)
}

func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func memberID(n byte) ring.MemberID { return ring.MemberID{15: n} }

// newBucketType returns a bucket type with the default options.
func newBucketType(name string, n int) *replica.BucketType {
	t := replica.NewBucketType(name, n)
	return &t
}

// firstState returns the state of a cluster that has just begun.
func firstState(t testing.TB) *state.State {
	t.Helper()
	first := state.Member{ID: memberID(1), Name: "m1", GRPC: "m1:1", Weight: 1, Role: state.RoleStorage}
	s, err := state.New("c0ffee00-0000-4000-8000-000000000001", make([]byte, state.SecretBytes), 42, 8, 3, first)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// These names are those of the files that package raftlog writes.
const (
	logFileName  = "log.db"
	snapshotsDir = "snapshots"
)

var keyTerm = []byte("CurrentTerm")

// openLogFile opens the file of the member's first log, as a release without checksums does. The log must not run.
func (h *host) openLogFile() *raftboltdb.BoltStore {
	dir := filepath.Join(h.path, datadir.RaftDir)
	check(h.t, os.MkdirAll(dir, 0o700))
	return must(raftboltdb.NewBoltStore(filepath.Join(dir, logFileName)))
}

// snapshots returns the snapshots of the member's first log, the newest first.
func (h *host) snapshots() []*raft.SnapshotMeta {
	return must(must(raft.NewFileSnapshotStore(filepath.Join(h.path, datadir.RaftDir), 2, io.Discard)).List())
}
