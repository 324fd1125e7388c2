package gossip

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// cutTransport drops all outgoing messages while cut is true.
type cutTransport struct {
	*memberlist.NetTransport
	cut *atomic.Bool
}

func (c cutTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	if c.cut.Load() {
		return time.Now(), nil
	}
	return c.NetTransport.WriteTo(b, addr)
}

func (c cutTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return c.WriteTo(b, a.Addr)
}

func (c cutTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if c.cut.Load() {
		return nil, net.ErrClosed
	}
	return c.NetTransport.DialTimeout(addr, timeout)
}

func (c cutTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return c.DialTimeout(a.Addr, timeout)
}

func keysOf(key []byte) func() [][]byte {
	return func() [][]byte { return [][]byte{key} }
}

func noMember(ring.MemberID) bool { return false }

// gossiper is a gossip with the changes that it reported.
type gossiper struct {
	*Gossip
	change chan struct{}
	cut    atomic.Bool
}

func newGossiper(t *testing.T, id ring.MemberID, clusterID string, key []byte, known map[ring.MemberID]datadir.Peer) *gossiper {
	t.Helper()
	g := &gossiper{change: make(chan struct{}, 1)}
	var err error
	g.Gossip, err = Start(Config{
		IsUnrecorded: func(ring.MemberID, string) bool { return false },
		Self:         id, ClusterID: clusterID, Bind: "127.0.0.1:0", Keys: keysOf(key), IsMember: noMember, Known: known, Log: slog.New(slog.DiscardHandler),
		Local: Meta{GRPC: id.String() + ":1"}, Seeds: func() []string { return nil },
		Changed: func() {
			select {
			case g.change <- struct{}{}:
			default:
			}
		},
		Tune: func(m *memberlist.Config) {
			m.ProbeInterval, m.ProbeTimeout, m.GossipInterval, m.SuspicionMult = 50*time.Millisecond, 20*time.Millisecond, 10*time.Millisecond, 1
			nt, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}})
			if err != nil {
				t.Fatal(err)
			}
			m.Transport, m.AdvertisePort = cutTransport{nt, &g.cut}, nt.GetAutoBindPort()
			m.AdvertiseAddr = "127.0.0.1"
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.Close)
	return g
}

// awaitReport waits until gossip reports a change after which ok holds. It does not poll, so a missing report fails the test.
func (g *gossiper) awaitReport(t *testing.T, what string, ok func() bool) {
	t.Helper()
	ctx := within(t)
	for !ok() {
		select {
		case <-g.change:
		case <-ctx.Done():
			t.Fatalf("never: %s; alive %v", what, g.Alive())
		}
	}
}

func (g *gossiper) sees(n int) func() bool { return func() bool { return len(g.Alive()) == n } }

// TestGossipHeals: the network is cut until each side takes the other for dead. Once it works again, the
// members find each other. The library does not do this by itself.
func TestGossipHeals(t *testing.T) {
	t.Parallel()
	a := newGossiper(t, memberID(1), "c", nil, nil)
	known := map[ring.MemberID]datadir.Peer{a.self: {ID: a.self, Gossip: a.Address()}}
	b := newGossiper(t, memberID(2), "c", nil, known)
	for _, g := range []*gossiper{a, b} {
		done := make(chan struct{})
		go func() { defer close(done); g.Rejoin(t.Context(), func() *state.State { return new(state.State) }) }()
		t.Cleanup(func() { <-done })
	}
	a.awaitReport(t, "a sees b", a.sees(2))
	b.awaitReport(t, "b sees a", b.sees(2))
	if p, ok := a.Peer(b.self); !ok || p.GRPC != b.self.String()+":1" || p.Gossip != b.Address() {
		t.Errorf("a knows %+v of b", p)
	}
	if got := a.ChangedPeers(); len(got) != 1 {
		t.Errorf("to remember: %v", got)
	}
	if got := a.ChangedPeers(); got != nil {
		t.Errorf("to remember again: %v", got)
	}
	a.cut.Store(true)
	b.cut.Store(true)
	a.awaitReport(t, "a misses b", a.sees(1))
	b.awaitReport(t, "b misses a", b.sees(1))
	a.cut.Store(false)
	b.cut.Store(false)
	a.awaitReport(t, "a sees b again", a.sees(2))
	b.awaitReport(t, "b sees a again", b.sees(2))
}

// TestGossipKeepsToItself: gossip ignores nodes of another cluster, and nodes without the key.
func TestGossipKeepsToItself(t *testing.T) {
	t.Parallel()
	key := []byte("0123456789abcdef")
	a := newGossiper(t, memberID(1), "c", key, nil)
	for name, other := range map[string]*gossiper{
		"another cluster": newGossiper(t, memberID(2), "d", key, nil),
		"no key":          newGossiper(t, memberID(3), "c", nil, nil),
	} {
		if err := other.Join(a.Address()); err == nil {
			t.Errorf("%s: it was let in", name)
		}
	}
	same := newGossiper(t, memberID(4), "c", key, nil)
	if err := same.Join(a.Address()); err != nil {
		t.Error(err)
	}
	a.awaitReport(t, "a sees its like", a.sees(2))
}

func TestGossipSettings(t *testing.T) {
	for name, c := range map[string]struct {
		Config
		want string
	}{
		"key":       {Config{Bind: "127.0.0.1:0", Keys: keysOf(make([]byte, 15))}, "the gossip key has 15 bytes"},
		"no port":   {Config{Bind: "127.0.0.1"}, "missing port"},
		"port":      {Config{Bind: "127.0.0.1:70000"}, "0 to 65535"},
		"advertise": {Config{Bind: "127.0.0.1:0", Keys: keysOf(nil), Advertise: "no host"}, "to advertise"},
	} {
		if _, err := Start(c.Config); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestMetaFits: gossip has room for the longest addresses that a member may have.
func TestMetaFits(t *testing.T) {
	long := strings.Repeat("a", state.MemberAddressBytesMax)
	g := &Gossip{log: slog.New(slog.DiscardHandler)}
	g.mu.local = Meta{Format: metaFormat, GRPC: long, HTTP: long, Starts: 1<<64 - 1}
	if (memberlistDelegate{g}).NodeMeta(memberlist.MetaMaxSize) == nil {
		t.Error("it does not fit")
	}
}

// TestGossipConnections: the function that bounds the member's connections is called with each connection to
// gossip. A connection that it closes ends at once.
func TestGossipConnections(t *testing.T) {
	came := make(chan net.Conn, 2)
	g, err := Start(Config{
		Self: memberID(1), ClusterID: "c", Bind: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler), Changed: func() {},
		Seeds: func() []string { return nil }, Keys: keysOf(nil), Admit: func(c net.Conn) { came <- c },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	conn, err := net.Dial("tcp", g.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	(<-came).Close()
	began := time.Now()
	if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(began) >= gossipDial {
		t.Errorf("it ended with %v after %v", err, time.Since(began))
	}
}

func TestStrangersAreBounded(t *testing.T) {
	g := newGossiper(t, memberID(255), "c", nil, nil)
	for i := range byte(StrangersMax + 2) {
		err := memberlistDelegate{g.Gossip}.NotifyAlive(&memberlist.Node{Name: memberID(i + 1).String(), Addr: net.IPv6loopback})
		wantEqual(t, "admitted", err == nil, i < StrangersMax)
	}
}

// TestClockOfAPeer checks that a peer's time is corrected by half the round trip, and that other pings are ignored.
func TestClockOfAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := memberlistDelegate{&Gossip{self: memberID(1)}}
		payload := g.AckPayload()
		clock.Sleep(t.Context(), time.Minute)
		g.NotifyPingComplete(gossipNode(1, Meta{}), 0, payload)
		g.NotifyPingComplete(gossipNode(2, Meta{}), 2*time.Second, payload)
		g.NotifyPingComplete(gossipNode(3, Meta{}), 0, nil)
		if v := g.clocks.Judge(time.Now()); v.Clocks != 2 || v.Ahead != 59*time.Second {
			t.Errorf("verdict: %+v", v)
		}
	})
}

func gossipNode(n byte, m Meta) *memberlist.Node {
	return &memberlist.Node{Name: memberID(n).String(), Addr: net.IPv4(127, 0, 0, 1), Meta: must(json.Marshal(m))}
}

// TestUnseenAddresses checks that a member looks for dead peers and at its seeds, but not for live peers.
func TestUnseenAddresses(t *testing.T) {
	g := newGossiper(t, memberID(9), "c", nil, nil)
	live, dead := gossipNode(1, Meta{Format: metaFormat}), gossipNode(2, Meta{Format: metaFormat})
	live.Port = 1
	d := memberlistDelegate{g.Gossip}
	d.NotifyJoin(live)
	d.NotifyJoin(dead)
	d.NotifyLeave(dead)
	g.seeds = func() []string { return []string{"seed", "", g.Address(), live.Address(), "agreed"} }
	wantEqual(t, "addresses to try", g.unseen(), []string{dead.Address(), "seed", "agreed"})
}

// TestStorageMembersAreDialedFirst checks that many gateways that are down don't hide the storage members.
func TestStorageMembersAreDialedFirst(t *testing.T) {
	g := newGossiper(t, memberID(255), "c", nil, nil)
	s := &state.State{Members: make(map[ring.MemberID]state.Member)}
	var seeds []string
	for n := byte(1); n < 200; n++ {
		m := state.Member{Role: state.RoleStorage, Gossip: fmt.Sprintf("m%03d:2", n)}
		if n > 3 {
			m.Role = state.RoleGateway
		}
		s.Members[memberID(n)] = m
		seeds = append(seeds, m.Gossip)
	}
	g.seeds = func() []string { return seeds }
	dialed := slices.Sorted(slices.Values(g.toRejoin(s)))
	wantEqual(t, "dialed by gossip", dialed[:3], []string{"m001:2", "m002:2", "m003:2"})
	wantEqual(t, "dials", len(dialed), 3+rejoinAtOnce)
}
