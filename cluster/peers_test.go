package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossip"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// metaFormat is the format of the metadata that members gossip.
const metaFormat = 1

// quietGossip starts a gossip that contacts nobody by itself. The configuration needs only what the test is about.
func quietGossip(c gossip.Config) *gossip.Gossip {
	c.ClusterID = cmp.Or(c.ClusterID, "c")
	c.Bind = "127.0.0.1:0"
	c.Log = slog.New(slog.DiscardHandler)
	c.IsMember = func(ring.MemberID) bool { return false }
	c.IsUnrecorded = func(ring.MemberID, string) bool { return false }
	if c.Keys == nil {
		c.Keys = func() [][]byte { return [][]byte{nil} }
	}
	if c.Changed == nil {
		c.Changed = func() {}
	}
	if c.Tune == nil {
		c.Tune = withoutProbes
	}
	return must(gossip.Start(c))
}

func withoutProbes(m *memberlist.Config) {
	m.ProbeInterval = time.Hour
	m.GossipInterval = time.Millisecond
}

// withGossip gives an idle host a gossip that contacts nobody by itself.
func (h *host) withGossip(tune ...func(*memberlist.Config)) *gossip.Gossip {
	g := quietGossip(gossip.Config{
		Self: h.node.ID(), Changed: h.node.notify, Seeds: h.node.peers.seeds, Local: gossip.Meta{GRPC: h.addr},
		Tune: func(m *memberlist.Config) {
			h.memberlist = m
			withoutProbes(m)
			for _, f := range tune {
				f(m)
			}
		},
	})
	h.node.peers.gossip.Store(g)
	return g
}

// meet makes the member n visible to g, with the gRPC address "live:1".
func meet(t *testing.T, g *gossip.Gossip, n byte) *gossip.Gossip {
	other := quietGossip(gossip.Config{Self: memberID(n), Local: gossip.Meta{GRPC: "live:1", Version: new(uint64(7)), Release: "1.2.3"}})
	t.Cleanup(other.Close)
	check(t, g.Join(other.Address()))
	return other
}

// outsider returns a gossip that has the given cluster id and key, but belongs to no member.
func outsider(t *testing.T, clusterID string, key []byte) *gossip.Gossip {
	g := quietGossip(gossip.Config{Self: memberID(9), ClusterID: clusterID, Keys: func() [][]byte { return [][]byte{key} }})
	t.Cleanup(g.Close)
	return g
}

func gossipNode(n byte, m gossip.Meta) *memberlist.Node {
	return &memberlist.Node{Name: memberID(n).String(), Addr: net.IPv4(127, 0, 0, 1), Meta: must(json.Marshal(m))}
}

// TestResolve checks which address wins when gossip, the cluster state and the member itself disagree.
func TestResolve(t *testing.T) {
	h := idleHost(t)
	g, id := h.withGossip(), memberID(1)
	h.adopt(after(h.node.State(), startMember(id, 0, "agreed:1")))
	resolves := func(id ring.MemberID, want string) {
		t.Helper()
		if got, ok := h.node.Resolve(id); got != want || ok != (want != "") {
			t.Errorf("got %q, %v, want %q", got, ok, want)
		}
	}
	resolves(memberID(9), "")
	resolves(memberID(2), "m2:1")
	for starts, want := range []string{"agreed:1", "told:1"} { // An old copy of the member is not believed.
		h.handle(callReturn, callRequest{From: id, GRPC: "told:1", Starts: uint64(starts)})
		resolves(id, want)
		wantEqual(t, "peers to save", len(g.ChangedPeers()), starts)
	}
	for starts, want := range []string{"agreed:1", "seen:1", "seen:1"} {
		h.memberlist.Events.NotifyUpdate(gossipNode(1, gossip.Meta{Format: metaFormat, GRPC: "seen:1", Starts: uint64(starts)}))
		resolves(id, want)
	}
	h.memberlist.Events.NotifyUpdate(gossipNode(1, gossip.Meta{Format: metaFormat + 1, GRPC: "unreadable:1", Starts: 9}))
	resolves(id, "seen:1")
	meet(t, g, 1)
	resolves(id, "live:1")
}

// TestLiveAndDeadPeers checks that a member looks for dead peers, and reports only on live ones.
func TestLiveAndDeadPeers(t *testing.T) {
	h := idleHost(t)
	g := h.withGossip()
	live, dead := meet(t, g, 1), gossipNode(2, gossip.Meta{Format: metaFormat, Version: new(uint64(3))})
	h.memberlist.Events.NotifyJoin(dead)
	h.memberlist.Events.NotifyLeave(dead)
	start := startMember(memberID(3), 0, "m3:1")
	start.StartMember.Gossip = "agreed"
	h.adopt(after(h.node.State(), start))
	up := slices.Sorted(slices.Values([]string{g.Address(), live.Address()}))
	h.node.peers.addSeeds(append([]string{"seed", ""}, up...))
	wantEqual(t, "seeds", h.node.peers.seeds(), slices.Concat([]string{"seed", ""}, up, []string{"agreed"}))
	wantEqual(t, "addresses to pass on", h.handle(callState, callRequest{}).Gossip, up)
	wantEqual(t, "versions", g.Versions(), map[ring.MemberID]uint64{memberID(1): 7})
	wantEqual(t, "releases", g.LiveReleases(), map[ring.MemberID]string{memberID(1): "1.2.3"})
	h.memberlist.Events.NotifyUpdate(gossipNode(1, gossip.Meta{Format: metaFormat}))
	wantEqual(t, "versions after a downgrade", len(g.Versions()), 0)
}

// TestChangesAreReportedAndSaved checks that each event reaches all listeners, and that peers are saved even if
// the first attempt fails.
func TestChangesAreReportedAndSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		n := h.node
		g := h.withGossip(func(m *memberlist.Config) { m.Transport = new(memberlist.MockNetwork).NewTransport(m.Name) })
		n.running.Go(func() { n.watchChanges(n.peers.save) })
		synctest.Wait()
		<-h.change
		calls := 0
		mend := h.breakFile(datadir.PeersFile)
		node := gossipNode(1, gossip.Meta{Format: metaFormat, GRPC: "a:1"})
		for i, event := range []func(){
			func() { n.OnChange(func() { calls++ }) },
			func() { h.memberlist.Events.NotifyJoin(node) },
			func() { h.memberlist.Events.NotifyLeave(node) },
			func() { h.memberlist.Events.NotifyJoin(node) },
			func() { h.memberlist.Events.NotifyUpdate(gossipNode(1, gossip.Meta{Format: metaFormat, GRPC: "b:1"})) },
			func() { g.SetAddress(memberID(1), "c:1", 2) },
			func() { mend(); h.adopt(after(n.State(), create("b"))) },
		} {
			event()
			synctest.Wait()
			if calls != i+1 || len(h.change) != 1 {
				t.Fatalf("event %d did not reach both listeners", i)
			}
			<-h.change
		}
		wantEqual(t, "saved peer", must(h.dir.Peers())[memberID(1)], datadir.Peer{ID: memberID(1), GRPC: "c:1", Gossip: node.Address(), Starts: 2})
	})
}

// TestSavedPeersAreUsed checks that a member starts with the addresses and the start count that it has saved.
func TestSavedPeersAreUsed(t *testing.T) {
	h := idleHost(t, gateway)
	check(t, h.dir.SetPeers(map[ring.MemberID]datadir.Peer{memberID(1): {GRPC: "saved:1"}}))
	check(t, h.dir.SetStarts(state.StartRecord{Count: 4}))
	h.stop()
	h.start(gateway)
	addr, _ := h.node.Resolve(memberID(1))
	wantEqual(t, "address", addr, "saved:1")
	wantEqual(t, "metadata", string(h.memberlist.Delegate.NodeMeta(512)), `{"f":1,"g":"idle:1","h":"idle:11","s":4}`)
}

// TestAddressLists checks that addresses of --join and seeds have no duplicates, and that the oldest seeds go first.
func TestAddressLists(t *testing.T) {
	h := idleHost(t, joining("all:1", "unknown:1", "b:1"))
	h.net.mu.names = map[string][]string{"all:1": {"a:1", h.addr, "b:1"}, "unknown:1": nil}
	wantEqual(t, "addresses", h.node.peers.joinAddrs(t.Context()), []string{"a:1", "b:1", "unknown:1"})
	var seeds []string
	for i := range seedsMax + 1 {
		seeds = append(seeds, fmt.Sprint(i))
		h.node.peers.addSeeds([]string{seeds[i], seeds[i]})
	}
	wantEqual(t, "seeds", h.node.peers.seeds(), seeds[1:])
}

// TestLoneFounderKeepsLooking checks that a founder announces its cluster until an address of --join answers.
func TestLoneFounderKeepsLooking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t, newFakeNet(), "founder")
		check(t, h.prepare(joining("late:1")))
		check(t, h.node.bootstrapper.bootstrap())
		h.net.play("late:1", disconnects, unavailable, func(_ context.Context, _ string, q callRequest) (callResponse, error) {
			wantEqual(t, "announcement", q.Founder, &datadir.FounderClaim{GRPC: h.addr})
			return callResponse{Gossip: []string{"seed"}}, nil
		})
		h.node.running.Go(h.node.peers.findMembers)
		clock.Sleep(t.Context(), 5*time.Second)
		wantEqual(t, "seeds", h.node.peers.seeds(), []string{"seed"})
	})
}
