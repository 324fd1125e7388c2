package gossip

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossip/internal/gossipwire"
	"github.com/ringd/ringd/cluster/internal/liblog"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

const (
	// rejoinEvery is how often a member looks for others that it does not see. After a network
	// partition, the two sides of memberlist don't find each other again by themselves.
	rejoinEvery = 2 * time.Second
	// rejoinAtOnce is how many storage members Rejoin tries in each round, and how many other addresses.
	// Any member that answers reports all members that it sees.
	rejoinAtOnce = 8
	// takeTurnsAbove is the number of live members above which each looks for others only now and then.
	takeTurnsAbove = 12
	// slowAbove is the number of members above which gossip is slowed down; see slowDown.
	slowAbove = 20
	// gossipDial is the timeout for connecting to a member and exchanging member lists.
	gossipDial = 5 * time.Second
	// leaveWithin limits how long a member spends announcing its shutdown.
	leaveWithin = time.Second
	// gossipEvery is memberlist's gossip interval. Its ticker fires even when there is nothing to send,
	// so it is aligned with the member's other periodic loops (see clock.UntilTick).
	gossipEvery = 250 * time.Millisecond
)

// Gossip tracks which members are up. It wraps memberlist.
type Gossip struct {
	self ring.MemberID
	at   string // this member's address
	list *memberlist.Memberlist
	log  *slog.Logger
	// These functions are those of Config.
	changed      func()
	seeds        func() []string
	isMember     func(ring.MemberID) bool
	isUnrecorded func(id ring.MemberID, grpc string) bool
	// clocks compares this member's clock with those of the members that answer pings.
	clocks clock.PeerClocks
	// updating serializes calls of memberlist's UpdateNode.
	updating sync.Mutex

	mu struct {
		sync.Mutex
		local Meta
		peers map[ring.MemberID]datadir.Peer // the members that were seen, until ForgetDeparted removes them
		alive map[ring.MemberID]bool         // the members that are up, including this one
		dirty bool                           // the map peers has changed since the last call of ChangedPeers
		// versions holds, for each other member, the cluster state version that its raft log has reached,
		// as last gossiped.
		versions map[ring.MemberID]uint64
		// countedStarts holds the last start of each other member that this process has seen running.
		countedStarts map[ring.MemberID]uint64
		// releases holds the version of the program that each other member has last gossiped.
		releases map[ring.MemberID]string
		// offers holds what each member, including this one, last gossiped about its availability
		// as a server for Redis Sentinel clients.
		offers map[ring.MemberID]Offer
		// strangers holds the nodes that were admitted to gossip although they are not in the cluster
		// state.
		strangers map[ring.MemberID]bool
	}
}

// Config holds the arguments of Start. Gossip calls its functions from several goroutines.
type Config struct {
	Self      ring.MemberID
	ClusterID string
	Members   int    // the number of members in the cluster state
	Bind      string // host:port
	Advertise string // the host that other members connect to; defaults to the bind host
	// Keys returns the AES keys that the member accepts now, at least one. The member encrypts with the
	// first. An empty key stands for gossip without encryption.
	Keys func() [][]byte
	// IsMember reports whether id is a current or former member, according to the cluster state.
	IsMember func(id ring.MemberID) bool
	// IsUnrecorded reports whether the cluster state has another gRPC address for the given member.
	IsUnrecorded func(id ring.MemberID, grpc string) bool
	// CountsClock reports whether the named member's clock is used to estimate the time.
	CountsClock func(member string) bool
	// Local is what this member gossips at first. Start sets its field Format.
	Local Meta
	// Known says where the other members were last seen.
	Known map[ring.MemberID]datadir.Peer
	Log   *slog.Logger
	// Changed is called when a member comes up, goes down or changes its address. It must not block.
	Changed func()
	// Seeds returns additional addresses at which to look for members.
	Seeds func() []string
	// Admit is called with each incoming connection, and may close it at any time; nil admits all.
	Admit func(net.Conn)
	// Tune lets tests change memberlist's settings.
	Tune func(*memberlist.Config)
}

// Start listens for gossip. It contacts no member: see Gossip.Rejoin.
func Start(c Config) (*Gossip, error) {
	host, portText, err := net.SplitHostPort(c.Bind)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: %w", c.Bind, err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: the port is not a number from 0 to 65535", c.Bind)
	}
	for _, key := range c.Keys() {
		if len(key) > 0 && memberlist.ValidateKey(key) != nil {
			return nil, fmt.Errorf("the gossip key has %d bytes: it must be an AES key of 16, 24 or 32 bytes", len(key))
		}
	}
	g := &Gossip{self: c.Self, log: c.Log, changed: c.Changed, seeds: c.Seeds, isMember: c.IsMember, isUnrecorded: c.IsUnrecorded}
	g.clocks.Counts = c.CountsClock
	g.mu.local = c.Local
	g.mu.local.Format = metaFormat
	g.mu.peers = maps.Clone(c.Known)
	if g.mu.peers == nil {
		g.mu.peers = make(map[ring.MemberID]datadir.Peer)
	}
	g.mu.versions = make(map[ring.MemberID]uint64)
	g.mu.countedStarts = make(map[ring.MemberID]uint64)
	g.mu.strangers = make(map[ring.MemberID]bool)
	g.mu.releases = make(map[ring.MemberID]string)
	g.mu.alive = make(map[ring.MemberID]bool)
	g.mu.offers = make(map[ring.MemberID]Offer)
	m := memberlist.DefaultLANConfig()
	m.Name = c.Self.String()
	m.BindPort = int(port)
	m.AdvertisePort = int(port)
	m.BindAddr, err = ipOf(host)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: %w", c.Bind, err)
	}
	if c.Advertise != "" {
		m.AdvertiseAddr, err = ipOf(c.Advertise)
		if err != nil {
			return nil, fmt.Errorf("resolving the address to advertise, %q: %w", c.Advertise, err)
		}
	}
	m.TCPTimeout = gossipDial
	m.GossipInterval = gossipEvery
	if c.Members > slowAbove {
		slowDown(m)
	}
	// Any positive value lets a dead member rejoin from a new address; this one does so immediately.
	m.DeadNodeReclaimTime = time.Nanosecond
	m.Delegate = memberlistDelegate{g}
	m.Events = memberlistDelegate{g}
	m.Ping = memberlistDelegate{g}
	m.Alive = memberlistDelegate{g}
	m.Logger = liblog.ForMemberlist(c.Log)
	if c.Tune != nil {
		c.Tune(m)
	}
	if m.Transport == nil {
		m.Transport, err = gossipwire.Listen(m)
		if err != nil {
			return nil, fmt.Errorf("gossip on %s: %w", c.Bind, err)
		}
	}
	keys := func() gossipwire.Keyring { return c.Keys() }
	gossipwire.Wrap(m, gossipwire.Config{Label: c.ClusterID, Keys: keys, Admit: c.Admit, Refused: g.logRefusal})
	time.Sleep(clock.UntilTick(min(m.GossipInterval, gossipEvery))) // aligns memberlist's tickers with ours
	g.list, err = memberlist.Create(m)
	if err != nil {
		_ = m.Transport.Shutdown()
		return nil, fmt.Errorf("gossip on %s: %w", c.Bind, err)
	}
	// Cache the address: memberlist modifies its local node under a lock that is not exported.
	g.at = g.list.LocalNode().Address()
	return g, nil
}

// slowDown lengthens gossip's timeouts and reduces its traffic, for a large cluster. Each member
// that answers late is suspected, and both the suspicion and its refutation are gossiped to all.
// Among many busy members, that work delays further answers. Memberlist's settings can't change at
// run time, so a member uses the cluster's size at startup.
func slowDown(m *memberlist.Config) {
	m.ProbeInterval = 3 * time.Second
	m.ProbeTimeout = 2 * time.Second
	m.GossipInterval = 2 * gossipEvery
	m.GossipNodes = 2
	m.RetransmitMult = 3
}

// ipOf resolves host to an IP address, because memberlist does not accept host names. An empty host
// stands for all interfaces.
func ipOf(host string) (string, error) {
	if host == "" {
		return "0.0.0.0", nil
	}
	if net.ParseIP(host) != nil {
		return host, nil
	}
	addr, err := net.ResolveIPAddr("ip", host)
	if err != nil {
		return "", err
	}
	return addr.IP.String(), nil
}

// Address returns this member's gossip address.
func (g *Gossip) Address() string { return g.at }

// Update changes this member's metadata and gossips it.
func (g *Gossip) Update(change func(*Meta)) { g.updateWithin(leaveWithin, change) }

// updateWithin is like Update, but limits the wait for the broadcast to the given duration.
// Gossip keeps spreading the change afterwards.
func (g *Gossip) updateWithin(wait time.Duration, change func(*Meta)) {
	g.updating.Lock()
	defer g.updating.Unlock()
	g.mu.Lock()
	change(&g.mu.local)
	g.mu.Unlock()
	if err := g.list.UpdateNode(wait); err != nil {
		g.log.Debug("gossip: telling the others of a change", "error", err)
	}
}

// Clocks returns the comparison of this member's clock with those of the others. Gossip feeds it with the
// answers to its pings.
func (g *Gossip) Clocks() *clock.PeerClocks { return &g.clocks }

// HealthScore returns 0 if probes are answered in time, and up to 7 otherwise.
func (g *Gossip) HealthScore() int { return g.list.GetHealthScore() }

// Close announces that this member stops, and shuts gossip down. It must be called only once.
func (g *Gossip) Close() {
	if err := g.list.Leave(leaveWithin); err != nil {
		g.log.Debug("gossip: leaving", "error", err)
	}
	if err := g.list.Shutdown(); err != nil {
		g.log.Debug("gossip: closing", "error", err)
	}
}
