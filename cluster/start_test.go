package cluster

import (
	"bytes"
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestReturnAsksEverybody checks that any one source can expose an old directory, while other members are silent
// or content.
func TestReturnAsksEverybody(t *testing.T) {
	for _, source := range []string{"m3:1", "named:1", "remembered:1", "own state"} {
		virtually(t, source, func(t *testing.T) {
			h := idleHost(t, joining("named:1"))
			check(t, h.dir.SetPeers(map[ring.MemberID]datadir.Peer{memberID(2): {GRPC: "remembered:1"}}))
			h.net.play("m1:1", neverAnswers)
			h.net.play("m2:1", leads(h.node.State()))
			later := after(h.node.State(), startMember(h.node.ID(), 0, h.addr))
			if source == "own state" {
				h.adopt(later)
			} else {
				h.net.play(source, leads(later))
			}
			mustSay(t, h.node.starts.returnToCluster(within(t)), "older than this member's last start")
		})
	}
}

// TestReturnLearns checks what a returning member says and learns. Another cluster at an old address is ignored.
func TestReturnLearns(t *testing.T) {
	h := idleHost(t)
	check(t, h.dir.SetStarts(state.StartRecord{Count: 4, Nonce: "n"}))
	h.net.play("m1:1", ofOtherCluster)
	h.net.play("m2:1", leads(h.node.State()))
	h.net.play("m3:1", func(_ context.Context, kind string, q callRequest) (callResponse, error) {
		wantEqual(t, "call", kind, callReturn)
		wantEqual(t, "question", q, callRequest{Cluster: h.dir.ClusterID(), From: h.node.ID(), GRPC: h.addr, Process: h.node.process, Starts: 4, Known: new(state.IDOf(h.node.State())), Served: q.Served})
		return callResponse{Starts: 5, Nonce: "n", Gossip: []string{"seed"}, State: must(after(h.node.State(), create("b")).Encode())}, nil
	})
	mend := h.breakFile(datadir.StartsFile)
	mustSay(t, h.node.starts.returnToCluster(within(t)), datadir.StartsFile)
	wantEqual(t, "an unsaved count is in use", h.node.Starts() == 5, false)
	mend()
	check(t, h.node.starts.returnToCluster(within(t)))
	wantEqual(t, "seeds", h.node.peers.seeds(), []string{"seed"})
	wantEqual(t, "starts", h.node.Starts(), 5)
	h.stop()
	check(t, h.prepare())
	wantEqual(t, "starts after a restart", h.node.Starts(), 5)
	wantEqual(t, "the newer state is saved", hasType(h, "b")(), true)
	h.net.play("m3:1", disconnects)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	wantEqual(t, "an interrupted check", h.node.starts.returnToCluster(ctx), context.Canceled)
}

// TestStartIsCountedOnce loses a proposal and then an answer. The nonce must be saved before each proposal, and
// the member's configuration must reach the cluster state and gossip.
func TestStartIsCountedOnce(t *testing.T) {
	t.Parallel()
	key, accepted := []byte("0123456789abcdef"), make(chan bool, 1)
	var delegate memberlist.Delegate
	h := idleHost(t, gateway, func(c *Config) {
		c.Zone, c.Weight, c.GossipKey, c.GossipAdvertise = "east", 7, key, "127.0.0.1"
		c.GossipConn = func(net.Conn) {
			select {
			case accepted <- true:
			default:
			}
		}
		c.tuneGossip = func(m *memberlist.Config) {
			wantEqual(t, "gossip's address", m.AdvertiseAddr, "127.0.0.1")
			delegate = m.Delegate
		}
	})
	joined := h.node.State().Members[h.node.ID()]
	want := state.Member{
		ID: h.dir.ID(), Name: h.name, GRPC: h.addr, HTTP: h.addr + "1", Zone: "east", Weight: 7, Role: state.RoleGateway,
		WireVersion: 5, Capabilities: state.ReleaseCapabilities, JoinedAt: joined.JoinedAt,
	}
	wantEqual(t, "the member as it joins", joined, want)
	leader, proposals := leads(h.node.State()), 0
	h.net.play("m1:1", func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
		if kind != callApply {
			return leader(ctx, kind, q)
		}
		want.Nonce = must(state.DecodeCommand(q.Command)).StartMember.Nonce
		wantEqual(t, "the nonce is on disk", bytes.Contains(must(h.dir.ReadBytes(datadir.StartsFile)), []byte(want.Nonce)), true)
		wantEqual(t, "committed", h.node.Committed(), false)
		if proposals++; proposals > 1 {
			must(leader(ctx, kind, q))
		}
		return callResponse{}, errDown
	})
	check(t, h.node.Start(within(t)))
	h.started()
	want.Starts, want.Gossip = 1, h.node.GossipAddress()
	wantEqual(t, "the member after its start", h.node.State().Members[want.ID], want)
	wantEqual(t, "record", h.dir.Starts(), state.StartRecord{Count: 1})
	wantEqual(t, "metadata", string(delegate.NodeMeta(512)), `{"f":1,"g":"idle:1","h":"idle:11","s":1,"c":true}`)
	err := outsider(t, h.dir.ClusterID(), key).Join(want.Gossip)
	wantEqual(t, "gossip with the key and the cluster's id", err, nil)
	select {
	case <-accepted:
	case <-within(t).Done():
		t.Error("GossipConn was not called")
	}
}

// TestStartThatIsNotCounted checks that a member ends if the log refuses its start, or its nonce can't be saved.
func TestStartThatIsNotCounted(t *testing.T) {
	for _, reason := range []string{ErrGatewayOutdated.Error(), datadir.StartsFile} {
		h := idleHost(t, gateway)
		h.net.play("m1:1", leads(firstState(t)))
		if reason == datadir.StartsFile {
			h.net.play("m1:1", leads(h.node.State()))
			h.breakFile(datadir.StartsFile)
		}
		check(t, h.node.Start(within(t)))
		mustSay(t, h.awaitFailure(), reason)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		wantEqual(t, "started", h.node.WaitStarted(ended), false)
		check(t, h.node.Close())
		ctx := within(t)
		wantEqual(t, "started after Close", h.node.WaitStarted(ctx), false)
		check(t, ctx.Err())
	}
}

// TestBootstrap checks that each cluster gets the configured shape, and its own id and secret.
func TestBootstrap(t *testing.T) {
	seen := make(map[string]bool)
	for range 2 {
		h := newHost(t, newFakeNet(), "m")
		check(t, h.prepare(begin))
		check(t, h.node.bootstrapper.enterCluster(within(t)))
		s := h.node.State()
		wantEqual(t, "shape", []int{s.Ring.Partitions(), s.Ring.Replicas()}, []int{16, 3})
		seen[s.ClusterID], seen[string(s.Secret)] = true, true
	}
	wantEqual(t, "distinct ids and secrets", len(seen), 4)
}

// TestEnteringOnABrokenDisk checks that a directory names its cluster only after the state is saved.
func TestEnteringOnABrokenDisk(t *testing.T) {
	for _, how := range []func(*Config){begin, joining("m1:1")} {
		for _, file := range []string{datadir.StateFile, datadir.IdentityFile} {
			h := newHost(t, newFakeNet(), "new")
			h.net.play("m1:1", leads(firstState(t)))
			check(t, h.prepare(how))
			h.breakFile(file)
			mustSay(t, h.node.Start(within(t)), file)
			wantEqual(t, "cluster", h.dir.ClusterID(), "")
		}
	}
}

// TestJoinPersists checks that a new member keeps asking for a minute, unless it is refused.
func TestJoinPersists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t, newFakeNet(), "new")
		check(t, h.prepare(gateway, joining("silent:1", "m1:1")))
		began := time.Now()
		mustSay(t, h.node.Start(t.Context()), "no member of --join", errDown.Error())
		wantEqual(t, "time", time.Since(began), time.Minute)
		admits := answers(callResponse{State: must(firstState(t).Encode()), Roles: ledByM1, Gossip: []string{"seed"}})
		h.net.play("silent:1", neverAnswers)
		h.net.play("m1:1", saysRemoved, unavailable, refuses(replica.KindUnknown, ""), admits)
		wantKind(t, h.node.bootstrapper.enterCluster(t.Context()), replica.KindPrecondition)
		check(t, h.node.bootstrapper.enterCluster(t.Context()))
		wantEqual(t, "roles", h.node.Roles(), ledByM1)
		wantEqual(t, "seeds", h.node.peers.seeds(), []string{"seed"})
		wantEqual(t, "the member creates a log", h.dir.MustBegin(""), false)
	})
}

// TestSeedsOfAnotherCluster checks which members go on although --join leads to another cluster.
func TestSeedsOfAnotherCluster(t *testing.T) {
	pod := func(c *Config) { c.Succeeds = true }
	host := func(*Config) {}
	for name, c := range map[string]struct {
		kind      func(*Config)
		seeds     []string
		isRefused bool
	}{
		"a host":                         {host, []string{"x:1", "y:1"}, false},
		"a pod beside one wrong pod":     {pod, []string{"x:1", "down:1"}, false},
		"a pod with a wrong volume":      {pod, []string{"x:1", "y:1", "down:1"}, true},
		"a pod that reaches its cluster": {pod, []string{"x:1", "y:1", "m1:1"}, false},
		"a gateway with a seed left":     {gateway, []string{"x:1", "down:1"}, false},
		"a gateway without one":          {gateway, []string{"x:1"}, true},
	} {
		h := idleHost(t, c.kind, joining(c.seeds...))
		h.net.play("x:1", ofOtherCluster)
		h.net.play("y:1", ofOtherCluster)
		h.net.play("m1:1", leads(h.node.State()))
		_, err := h.node.starts.rejoin(within(t))
		wantEqual(t, name+" is refused", isOtherCluster(err), c.isRefused)
	}
}
