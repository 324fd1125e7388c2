package cluster

import (
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossipwire"
	"github.com/ringd/ringd/cluster/state"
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
		return nil, errDown
	}
	return c.NetTransport.DialTimeout(addr, timeout)
}

func (c cutTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return c.DialTimeout(a.Addr, timeout)
}

func keysOf(key []byte) func() gossipwire.Keyring {
	return func() gossipwire.Keyring { return gossipwire.Keyring{key} }
}

func noMember(ring.MemberID) bool { return false }

// gossiper is a gossip with the changes that it reported.
type gossiper struct {
	*gossip
	change chan struct{}
	cut    atomic.Bool
}

func newGossiper(t *testing.T, id ring.MemberID, clusterID string, key []byte, known map[ring.MemberID]datadir.Peer) *gossiper {
	t.Helper()
	g := &gossiper{change: make(chan struct{}, 1)}
	var err error
	g.gossip, err = startGossip(gossipConfig{
		isUnrecorded: func(ring.MemberID, string) bool { return false },
		self:         id, clusterID: clusterID, bind: "127.0.0.1:0", keys: keysOf(key), isMember: noMember, known: known, log: slog.New(slog.DiscardHandler),
		local: gossipMeta{Format: metaFormat, GRPC: id.String() + ":1"}, seeds: func() []string { return nil },
		changed: func() {
			select {
			case g.change <- struct{}{}:
			default:
			}
		},
		tune: func(m *memberlist.Config) {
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
	t.Cleanup(g.close)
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
			t.Fatalf("never: %s; alive %v", what, g.alive())
		}
	}
}

func (g *gossiper) sees(n int) func() bool { return func() bool { return len(g.alive()) == n } }

// TestGossipHeals: the network is cut until each side takes the other for dead. Once it works again, the
// members find each other. The library does not do this by itself.
func TestGossipHeals(t *testing.T) {
	t.Parallel()
	a := newGossiper(t, memberID(1), "c", nil, nil)
	known := map[ring.MemberID]datadir.Peer{a.self: {ID: a.self, Gossip: a.address()}}
	b := newGossiper(t, memberID(2), "c", nil, known)
	for _, g := range []*gossiper{a, b} {
		done := make(chan struct{})
		go func() { defer close(done); g.rejoin(t.Context(), func() *state.State { return new(state.State) }) }()
		t.Cleanup(func() { <-done })
	}
	a.awaitReport(t, "a sees b", a.sees(2))
	b.awaitReport(t, "b sees a", b.sees(2))
	if p, ok := a.peer(b.self); !ok || p.GRPC != b.self.String()+":1" || p.Gossip != b.address() {
		t.Errorf("a knows %+v of b", p)
	}
	if got := a.changedPeers(); len(got) != 1 {
		t.Errorf("to remember: %v", got)
	}
	if got := a.changedPeers(); got != nil {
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
		if _, err := other.list.Join([]string{a.address()}); err == nil {
			t.Errorf("%s: it was let in", name)
		}
	}
	same := newGossiper(t, memberID(4), "c", key, nil)
	if _, err := same.list.Join([]string{a.address()}); err != nil {
		t.Error(err)
	}
	a.awaitReport(t, "a sees its like", a.sees(2))
}

func TestGossipSettings(t *testing.T) {
	for name, c := range map[string]struct {
		gossipConfig
		want string
	}{
		"key":       {gossipConfig{bind: "127.0.0.1:0", keys: keysOf(make([]byte, 15))}, "the gossip key has 15 bytes"},
		"no port":   {gossipConfig{bind: "127.0.0.1"}, "missing port"},
		"port":      {gossipConfig{bind: "127.0.0.1:70000"}, "0 to 65535"},
		"advertise": {gossipConfig{bind: "127.0.0.1:0", keys: keysOf(nil), advertise: "no host"}, "to advertise"},
	} {
		if _, err := startGossip(c.gossipConfig); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestMetaFits: gossip has room for the longest addresses that a member may have.
func TestMetaFits(t *testing.T) {
	long := strings.Repeat("a", state.MemberAddressBytesMax)
	g := &gossip{log: slog.New(slog.DiscardHandler)}
	g.mu.local = gossipMeta{Format: metaFormat, GRPC: long, HTTP: long, Starts: 1<<64 - 1}
	if g.NodeMeta(memberlist.MetaMaxSize) == nil {
		t.Error("it does not fit")
	}
}

// TestGossipConnections: the function that bounds the member's connections is called with each connection to
// gossip. A connection that it closes ends at once.
func TestGossipConnections(t *testing.T) {
	came := make(chan net.Conn, 2)
	g, err := startGossip(gossipConfig{
		self: memberID(1), clusterID: "c", bind: "127.0.0.1:0", log: slog.New(slog.DiscardHandler), changed: func() {},
		seeds: func() []string { return nil }, keys: keysOf(nil), admit: func(c net.Conn) { came <- c },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.close()
	conn, err := net.Dial("tcp", g.address())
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
