package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// withGossip gives an idle host a gossip that contacts nobody by itself.
func (h *host) withGossip() *gossip {
	g := must(startGossip(gossipConfig{
		self: h.node.ID(), clusterID: "c", bind: "127.0.0.1:0", keys: keysOf(nil), isMember: noMember, log: h.node.log, changed: h.node.notify, seeds: h.node.peers.seeds,
		local: gossipMeta{Format: metaFormat, GRPC: h.addr},
		tune:  func(m *memberlist.Config) { m.ProbeInterval, m.GossipInterval = time.Hour, time.Millisecond },
	}))
	h.node.peers.gossip.Store(g)
	return g
}

// meet makes the member n visible to g, with the gRPC address "live:1".
func meet(t *testing.T, g *gossip, n byte) *gossip {
	other := must(startGossip(gossipConfig{
		self: memberID(n), clusterID: "c", bind: "127.0.0.1:0", keys: keysOf(nil), isMember: noMember, log: g.log, changed: func() {},
		local: gossipMeta{Format: metaFormat, GRPC: "live:1", Version: new(uint64(7)), Release: "1.2.3"},
		tune:  func(m *memberlist.Config) { m.ProbeInterval, m.GossipInterval = time.Hour, time.Millisecond },
	}))
	t.Cleanup(other.close)
	must(g.list.Join([]string{other.address()}))
	return other
}

func gossipNode(n byte, m gossipMeta) *memberlist.Node {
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
		wantEqual(t, "peers to save", len(g.changedPeers()), starts)
	}
	for starts, want := range []string{"agreed:1", "seen:1", "seen:1"} {
		g.NotifyUpdate(gossipNode(1, gossipMeta{Format: metaFormat, GRPC: "seen:1", Starts: uint64(starts)}))
		resolves(id, want)
	}
	g.NotifyUpdate(gossipNode(1, gossipMeta{Format: metaFormat + 1, GRPC: "unreadable:1", Starts: 9}))
	resolves(id, "seen:1")
	meet(t, g, 1)
	resolves(id, "live:1")
}

// TestLiveAndDeadPeers checks that a member looks for dead peers, and reports only on live ones.
func TestLiveAndDeadPeers(t *testing.T) {
	h := idleHost(t)
	g := h.withGossip()
	live, dead := meet(t, g, 1), gossipNode(2, gossipMeta{Format: metaFormat, Version: new(uint64(3))})
	g.NotifyJoin(dead)
	g.NotifyLeave(dead)
	start := startMember(memberID(3), 0, "m3:1")
	start.StartMember.Gossip = "agreed"
	h.adopt(after(h.node.State(), start))
	up := slices.Sorted(slices.Values([]string{g.address(), live.address()}))
	h.node.peers.addSeeds(append([]string{"seed", ""}, up...))
	wantEqual(t, "addresses to try", g.unseen(), []string{dead.Address(), "seed", "agreed"})
	wantEqual(t, "addresses to pass on", h.handle(callState, callRequest{}).Gossip, up)
	wantEqual(t, "versions", g.versions(), map[ring.MemberID]uint64{memberID(1): 7})
	wantEqual(t, "releases", g.liveReleases(), map[ring.MemberID]string{memberID(1): "1.2.3"})
	g.NotifyUpdate(gossipNode(1, gossipMeta{Format: metaFormat}))
	wantEqual(t, "versions after a downgrade", len(g.versions()), 0)
}

// TestChangesAreReportedAndSaved checks that each event reaches all listeners, and that peers are saved even if
// the first attempt fails.
func TestChangesAreReportedAndSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		n := h.node
		g := &gossip{log: n.log, changed: n.notify}
		g.mu.peers, g.mu.releases = make(map[ring.MemberID]datadir.Peer), make(map[ring.MemberID]string)
		g.mu.alive, g.mu.offers = make(map[ring.MemberID]bool), make(map[ring.MemberID]sentinelAdvertisement)
		n.peers.gossip.Store(g)
		defer n.peers.gossip.Store(nil)
		n.running.Go(func() { n.watchChanges(n.peers.save) })
		synctest.Wait()
		<-h.change
		calls := 0
		mend := h.breakFile(datadir.PeersFile)
		node := gossipNode(1, gossipMeta{Format: metaFormat, GRPC: "a:1"})
		for i, event := range []func(){
			func() { n.OnChange(func() { calls++ }) },
			func() { g.NotifyJoin(node) },
			func() { g.NotifyLeave(node) },
			func() { g.NotifyJoin(node) },
			func() { g.NotifyUpdate(gossipNode(1, gossipMeta{Format: metaFormat, GRPC: "b:1"})) },
			func() { g.setAddress(memberID(1), "c:1", 2) },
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
	wantEqual(t, "metadata", string(h.node.peers.gossip.Load().NodeMeta(512)), `{"f":1,"g":"idle:1","h":"idle:11","s":4}`)
}

// TestClockOfAPeer checks that a peer's time is corrected by half the round trip, and that other pings are ignored.
func TestClockOfAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &gossip{self: memberID(1)}
		payload := g.AckPayload()
		clock.Sleep(t.Context(), time.Minute)
		g.NotifyPingComplete(gossipNode(1, gossipMeta{}), 0, payload)
		g.NotifyPingComplete(gossipNode(2, gossipMeta{}), 2*time.Second, payload)
		g.NotifyPingComplete(gossipNode(3, gossipMeta{}), 0, nil)
		if v := g.clocks.Judge(time.Now()); v.Clocks != 2 || v.Ahead != 59*time.Second {
			t.Errorf("verdict: %+v", v)
		}
	})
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
