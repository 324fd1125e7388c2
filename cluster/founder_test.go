package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// emptyNet is a network of members that look for a cluster or begin one, and do nothing more.
type emptyNet struct {
	mu struct {
		sync.Mutex
		random *rand.Rand
		nodes  map[string]*Node
		cut    map[[2]string]bool // from, to: the first can't connect to the second
	}
}

// emptyTransport is the Transport of a member of an emptyNet. "all" stands for every address.
type emptyTransport struct {
	Transport
	net  *emptyNet
	addr string
	all  []string
}

func (w emptyTransport) Lookup(context.Context, string) ([]string, error) { return w.all, nil }

func (w emptyTransport) LastStart(ring.MemberID) uint64 { return 0 }

// Call takes its time, and is carried out even if the caller has gone.
func (w emptyTransport) Call(ctx context.Context, addr, kind string, body []byte) ([]byte, error) {
	type result struct {
		answer []byte
		err    error
	}
	done := make(chan result, 1)
	there, back := w.net.within(callTimeout/3), w.net.within(callTimeout/3)
	go func() {
		time.Sleep(there)
		w.net.mu.Lock()
		to, cut := w.net.mu.nodes[addr], w.net.mu.cut[[2]string{w.addr, addr}]
		w.net.mu.Unlock()
		if to == nil || cut {
			done <- result{nil, errDown}
			return
		}
		b, err := to.HandleCall(context.WithoutCancel(ctx), kind, body)
		time.Sleep(back)
		done <- result{b, err}
	}()
	select {
	case r := <-done:
		return r.answer, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (f *emptyNet) within(most time.Duration) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Duration(f.mu.random.Int64N(int64(most)))
}

// emptyHost is a member with --bootstrap and --join, across its restarts.
type emptyHost struct {
	transport emptyTransport
	path      string
	dir       *datadir.Dir
	expect    int // if above 0, the member has --bootstrap-expect instead of --bootstrap
}

// run starts the member and reports whether it begins a cluster. A life ends it, unless that is 0.
func (h *emptyHost) run(life time.Duration) (bool, error) {
	var err error
	if h.dir, err = datadir.Open(h.path, filepath.Base(h.path)); err != nil {
		return false, err
	}
	grpc := h.transport.addr
	if h.expect == 0 {
		grpc = "advertised-" + grpc
	}
	node, err := New(Config{
		Dir: h.dir, Name: h.dir.Name(), GRPC: grpc, Weight: 1, Partitions: 16, Replicas: 3, Role: state.RoleStorage, WireVersion: 5,
		Bootstrap: h.expect == 0, Expect: h.expect, Join: []string{"all"}, BootstrapWait: 10 * time.Second, Logger: slog.New(slog.DiscardHandler),
	}, h.transport)
	if err != nil {
		return false, err
	}
	h.transport.net.mu.Lock()
	h.transport.net.mu.nodes[h.transport.addr] = node
	h.transport.net.mu.Unlock()
	if h.dir.ClusterID() != "" {
		node.running.Go(node.peers.findMembers)
		return true, nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if life > 0 {
		defer time.AfterFunc(life, cancel).Stop()
	}
	begins, err := node.bootstrapper.becomeFounder(ctx)
	if err == nil && begins {
		err = node.bootstrapper.bootstrap()
		node.running.Go(node.peers.findMembers)
	}
	return begins, err
}

func (h *emptyHost) stop() error {
	h.transport.net.mu.Lock()
	node := h.transport.net.mu.nodes[h.transport.addr]
	delete(h.transport.net.mu.nodes, h.transport.addr)
	h.transport.net.mu.Unlock()
	return errors.Join(node.Close(), h.dir.Close())
}

// TestOneFounder: empty members start at different moments, and are stopped and started again. Some can't
// connect to others, in one direction or in both. If one of two members can reach the other, at most one of
// them begins a cluster.
func TestOneFounder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(25) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { oneFounder(t, seed) })
		})
	}
}

func oneFounder(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	f := new(emptyNet)
	f.mu.random, f.mu.nodes, f.mu.cut = rand.New(rand.NewPCG(seed, 2)), make(map[string]*Node), make(map[[2]string]bool)
	var addrs []string
	for i := range 2 + random.IntN(3) {
		addrs = append(addrs, fmt.Sprintf("m%d:1", i))
	}
	cuts := 0
	for _, a := range addrs {
		for _, b := range addrs {
			if a != b && seed%3 > 0 && random.IntN(3) == 0 {
				f.mu.cut[[2]string{a, b}] = true
				cuts++
			}
		}
	}
	dir := t.TempDir()
	spread := 15 * time.Second // above BootstrapWait
	if seed%2 == 0 {
		spread = time.Second
	}
	var running sync.WaitGroup
	var hosts []*emptyHost
	for _, addr := range addrs {
		h := &emptyHost{transport: emptyTransport{net: f, addr: addr, all: addrs}, path: filepath.Join(dir, addr)}
		hosts = append(hosts, h)
		lives := make([]time.Duration, random.IntN(3))
		for i := range lives {
			lives[i] = time.Duration(1 + random.Int64N(int64(15*time.Second)))
		}
		running.Go(func() {
			time.Sleep(f.within(spread))
			for _, life := range lives {
				if _, err := h.run(life); err != nil && !errors.Is(err, context.Canceled) {
					t.Errorf("%s: %v", addr, err)
				}
				if h.dir.ClusterID() != "" {
					time.Sleep(5 * time.Second) // for others to find it
				}
				if err := h.stop(); err != nil {
					t.Error(err)
				}
				time.Sleep(f.within(5 * time.Second)) // less than the others wait
			}
			if _, err := h.run(0); err != nil && cuts == 0 {
				t.Errorf("%s: %v", addr, err)
			}
		})
	}
	running.Wait()
	var founders []string
	for _, h := range hosts {
		if h.dir.ClusterID() == "" {
			continue
		}
		for _, other := range founders {
			if !f.mu.cut[[2]string{h.transport.addr, other}] || !f.mu.cut[[2]string{other, h.transport.addr}] {
				t.Errorf("%s and %s both began a cluster; cut: %v", other, h.transport.addr, f.mu.cut)
			}
		}
		founders = append(founders, h.transport.addr)
	}
	if len(founders) == 0 && cuts == 0 {
		t.Error("nobody began a cluster")
	}
	for _, h := range hosts {
		if err := h.stop(); err != nil {
			t.Error(err)
		}
	}
	time.Sleep(callTimeout) // for calls whose caller has gone
}

func bootstrapOrJoin(addrs ...string) func(*Config) {
	return func(c *Config) { c.Bootstrap, c.Join, c.BootstrapWait = true, addrs, time.Minute }
}

// TestBootstrapJoins: an empty member with --bootstrap joins the cluster that --join leads to, if there is one,
// or is refused by it.
func TestBootstrapJoins(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 3)
	more := newHost(t, f, "more")
	more.start(bootstrapOrJoin("nobody:1", hosts[1].addr))
	more.started()
	if got, want := more.dir.ClusterID(), hosts[0].dir.ClusterID(); got != want {
		t.Errorf("it is in cluster %s, not in %s", got, want)
	}
	wiped := hosts[0]
	wiped.stop()
	if err := os.RemoveAll(wiped.path); err != nil {
		t.Fatal(err)
	}
	mustSay(t, wiped.try(bootstrapOrJoin(hosts[1].addr, wiped.addr)), wiped.name, "belongs to member", "ringctl replace-disk")
}

// TestSameFlagsEverywhere: empty members with the same flags become one cluster, without waiting for BootstrapWait.
func TestSameFlagsEverywhere(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	f.mu.names["all:1"] = []string{"same0:1", "same1:1", "same2:1"}
	var hosts []*host
	started := make(chan error)
	for i := range 3 {
		h := newHost(t, f, fmt.Sprint("same", i))
		hosts = append(hosts, h)
		go func() { started <- h.try(bootstrapOrJoin("all:1")) }()
	}
	for range hosts {
		if err := <-started; err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range hosts {
		h.started()
		h.await("all are members", func() bool { return len(h.node.State().Members) == 3 })
	}
}

// TestFoundersDisagree: candidates that disagree on what is fixed for good don't begin a cluster. Otherwise it
// would depend on chance which of their settings count.
func TestFoundersDisagree(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	waiting, other := newHost(t, f, "waiting"), newHost(t, f, "other")
	if err := waiting.prepare(bootstrapOrJoin(other.addr)); err != nil {
		t.Fatal(err)
	}
	err := other.try(bootstrapOrJoin(waiting.addr), func(c *Config) { c.Replicas = 2 })
	mustSay(t, err, "16 partitions with 2 replicas at other:1, 16 with 3 at waiting:1")
	err = newHost(t, f, "seeded").try(bootstrapOrJoin(waiting.addr), func(c *Config) { c.HashSeed = 7 })
	mustSay(t, err, "differ in --hash-seed")
}

// TestSaysThatThereAreTwoClusters: a member began a cluster while it could not reach the others. It logs that
// once it can reach them.
func TestSaysThatThereAreTwoClusters(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	alone, other := newHost(t, f, "alone"), newHost(t, f, "other")
	said := make(chan string, 100)
	alone.start(bootstrapOrJoin(other.addr), func(c *Config) {
		c.BootstrapWait, c.Logger = 0, slog.New(slog.NewTextHandler(lines(said), &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	other.start(begin)
	for ctx := within(t); ; {
		select {
		case line := <-said:
			if strings.Contains(line, "--join leads to another one") && strings.Contains(line, other.addr) {
				return
			}
		case <-ctx.Done():
			t.Fatal("it does not")
		}
	}
}

// lines is a log whose lines are received from a channel.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	select {
	case l <- string(b):
	default: // nobody reads any more
	}
	return len(b), nil
}

// TestRemembersCluster: a member has seen a cluster, and is started again while it can't reach it. It does not
// begin another one, unless the member that it saw has lost its data directory.
func TestRemembersCluster(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	first, next := newHost(t, f, "first"), newHost(t, f, "next")
	first.start(begin)
	first.started()
	if err := next.prepare(bootstrapOrJoin(first.addr)); err != nil {
		t.Fatal(err)
	}
	if begins, err := next.node.bootstrapper.becomeFounder(within(t)); begins || err != nil {
		t.Fatalf("begins: %v, %v", begins, err)
	}
	next.stop()
	first.stop()
	soon := func(c *Config) { c.Bootstrap, c.Join, c.BootstrapWait = true, []string{first.addr}, 0 }
	if err := next.prepare(soon); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if begins, err := next.node.bootstrapper.becomeFounder(ctx); begins || err == nil {
		t.Errorf("it begins a second cluster: %v, %v", begins, err)
	}
	next.stop()
	if err := os.RemoveAll(first.path); err != nil {
		t.Fatal(err)
	}
	started := make(chan error)
	for _, h := range []*host{first, next} {
		go func() { started <- h.try(bootstrapOrJoin(first.addr, next.addr)) }()
	}
	for range 2 {
		if err := <-started; err != nil {
			t.Fatal(err)
		}
	}
	first.await("both are members", func() bool { return len(first.node.State().Members) == 2 })
}

func TestFirstMemberWaitsForNoHeartbeat(t *testing.T) {
	t.Parallel()
	first := newHost(t, newFakeNet(), "first")
	first.start(begin, func(c *Config) { c.heartbeat = time.Hour })
	first.started()
}
