package cluster

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossipwire"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

const (
	// rejoinEvery is how often a member looks for others that it does not see. After a network
	// partition, the two sides of memberlist don't find each other again by themselves.
	rejoinEvery = 2 * time.Second
	// rejoinAtOnce is how many storage members rejoin tries in each round, and how many other addresses.
	// Any member that answers reports all members that it sees.
	rejoinAtOnce = 8
	// gossipDial is the timeout for connecting to a member and exchanging member lists.
	gossipDial = 5 * time.Second
	// leaveWithin limits how long a member spends announcing its shutdown.
	leaveWithin = time.Second
	// gossipEvery is memberlist's gossip interval. Its ticker fires even when there is nothing to send,
	// so it is aligned with the member's other periodic loops (see clock.UntilTick).
	gossipEvery = 250 * time.Millisecond
)

// gossip tracks which members are up. It wraps memberlist and implements memberlist's delegates.
type gossip struct {
	self    ring.MemberID
	at      string // this member's address
	list    *memberlist.Memberlist
	log     *slog.Logger
	changed func()          // called when a member comes up, goes down or changes its address
	seeds   func() []string // returns additional addresses at which to look for members
	// isMember reports whether the given id is in the cluster state.
	isMember func(ring.MemberID) bool
	// isUnrecorded is nodeBase.isUnrecordedAddress.
	isUnrecorded func(id ring.MemberID, grpc string) bool
	// clocks compares this member's clock with those of the members that answer pings.
	clocks clock.PeerClocks
	// updating serializes calls of memberlist's UpdateNode.
	updating sync.Mutex

	mu struct {
		sync.Mutex
		local gossipMeta
		peers map[ring.MemberID]datadir.Peer // the members that were seen, until forgetDeparted removes them
		alive map[ring.MemberID]bool         // the members that are up, including this one
		dirty bool                           // the map peers has changed since the last call of changedPeers
		// versions holds, for each other member, the cluster state version that its raft log has reached,
		// as last gossiped.
		versions map[ring.MemberID]uint64
		// countedStarts holds the last start of each other member that this process has seen running.
		countedStarts map[ring.MemberID]uint64
		// releases holds the version of the program that each other member has last gossiped.
		releases map[ring.MemberID]string
		// offers holds what each member, including this one, last gossiped about its availability
		// as a server for Redis Sentinel clients.
		offers map[ring.MemberID]sentinelAdvertisement
		// strangers holds the nodes that were admitted to gossip although they are not in the cluster
		// state.
		strangers map[ring.MemberID]bool
	}
}

// gossipConfig holds the arguments of startGossip.
type gossipConfig struct {
	self      ring.MemberID
	clusterID string
	members   int    // the number of members in the cluster state
	bind      string // host:port
	advertise string // the host that other members connect to; defaults to the bind host
	keys      func() gossipwire.Keyring
	isMember  func(ring.MemberID) bool
	// isUnrecorded is nodeBase.isUnrecordedAddress.
	isUnrecorded func(id ring.MemberID, grpc string) bool
	// countsClock reports whether the named member's clock is used to estimate the time.
	countsClock func(member string) bool
	local       gossipMeta
	known       map[ring.MemberID]datadir.Peer
	log         *slog.Logger
	changed     func()
	seeds       func() []string
	// admit is called with each incoming connection, and may close it at any time; nil admits all.
	admit func(net.Conn)
	// tune lets tests change memberlist's settings.
	tune func(*memberlist.Config)
}

func startGossip(c gossipConfig) (*gossip, error) {
	host, portText, err := net.SplitHostPort(c.bind)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: %w", c.bind, err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: the port is not a number from 0 to 65535", c.bind)
	}
	for _, key := range c.keys() {
		if len(key) > 0 && memberlist.ValidateKey(key) != nil {
			return nil, fmt.Errorf("the gossip key has %d bytes: it must be an AES key of 16, 24 or 32 bytes", len(key))
		}
	}
	g := &gossip{self: c.self, log: c.log, changed: c.changed, seeds: c.seeds, isMember: c.isMember, isUnrecorded: c.isUnrecorded}
	g.clocks.Counts = c.countsClock
	g.mu.local = c.local
	g.mu.peers = maps.Clone(c.known)
	if g.mu.peers == nil {
		g.mu.peers = make(map[ring.MemberID]datadir.Peer)
	}
	g.mu.versions = make(map[ring.MemberID]uint64)
	g.mu.countedStarts = make(map[ring.MemberID]uint64)
	g.mu.strangers = make(map[ring.MemberID]bool)
	g.mu.releases = make(map[ring.MemberID]string)
	g.mu.alive = make(map[ring.MemberID]bool)
	g.mu.offers = make(map[ring.MemberID]sentinelAdvertisement)
	m := memberlist.DefaultLANConfig()
	m.Name = c.self.String()
	m.BindPort = int(port)
	m.AdvertisePort = int(port)
	m.BindAddr, err = ipOf(host)
	if err != nil {
		return nil, fmt.Errorf("gossip address %q: %w", c.bind, err)
	}
	if c.advertise != "" {
		m.AdvertiseAddr, err = ipOf(c.advertise)
		if err != nil {
			return nil, fmt.Errorf("resolving the address to advertise, %q: %w", c.advertise, err)
		}
	}
	m.TCPTimeout = gossipDial
	m.GossipInterval = gossipEvery
	if c.members > pacedAbove {
		slowDown(m)
	}
	// Any positive value lets a dead member rejoin from a new address; this one does so immediately.
	m.DeadNodeReclaimTime = time.Nanosecond
	m.Delegate = g
	m.Events = g
	m.Ping = g
	m.Alive = g
	m.Logger = log.New(gossipLogAdapter{c.log}, "", 0)
	if c.tune != nil {
		c.tune(m)
	}
	if m.Transport == nil {
		m.Transport, err = gossipwire.Listen(m)
		if err != nil {
			return nil, fmt.Errorf("gossip on %s: %w", c.bind, err)
		}
	}
	gossipwire.Wrap(m, gossipwire.Config{Label: c.clusterID, Keys: c.keys, Admit: c.admit, Refused: g.logRefusal})
	time.Sleep(clock.UntilTick(min(m.GossipInterval, gossipEvery))) // aligns memberlist's tickers with ours
	g.list, err = memberlist.Create(m)
	if err != nil {
		_ = m.Transport.Shutdown()
		return nil, fmt.Errorf("gossip on %s: %w", c.bind, err)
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

// address returns this member's gossip address.
func (g *gossip) address() string { return g.at }

// update changes this member's metadata and gossips it.
func (g *gossip) update(change func(*gossipMeta)) { g.updateWithin(leaveWithin, change) }

// updateWithin is like g.update, but limits the wait for the broadcast to the given duration.
// Gossip keeps spreading the change afterwards.
func (g *gossip) updateWithin(wait time.Duration, change func(*gossipMeta)) {
	g.updating.Lock()
	defer g.updating.Unlock()
	g.mu.Lock()
	change(&g.mu.local)
	g.mu.Unlock()
	if err := g.list.UpdateNode(wait); err != nil {
		g.log.Debug("gossip: telling the others of a change", "error", err)
	}
}

// rejoin periodically contacts members that gossip does not see as alive, until ctx ends.
func (g *gossip) rejoin(ctx context.Context, clusterState func() *state.State) {
	for {
		var all sync.WaitGroup
		for _, addr := range g.toRejoin(clusterState()) {
			all.Go(func() {
				if ctx.Err() != nil {
					return
				}
				if _, err := g.list.Join([]string{addr}); err != nil {
					g.log.Debug("gossip: looking for a member", "at", addr, "error", err)
				}
			})
		}
		all.Wait()
		if !clock.Sleep(ctx, clock.UntilTick(rejoinEvery/2)+rand.N[time.Duration](2)*rejoinEvery/2) {
			return
		}
	}
}

// toRejoin returns the addresses to try in this round. In a large cluster each member tries only
// now and then, because each attempt transfers the whole member list.
func (g *gossip) toRejoin(s *state.State) []string {
	count := rejoinAtOnce
	if seen := g.list.NumMembers(); seen > askedMax {
		if rand.N(seen) >= rejoinAtOnce {
			return nil
		}
		count = 1
	}
	// Storage members have a sample of their own, so that no number of other addresses can hide them.
	isStorage := make(map[string]bool)
	for id, m := range s.Members {
		if m.Role == state.RoleStorage && !m.Gone {
			seen, _ := g.peer(id)
			isStorage[seen.Gossip] = true
			isStorage[m.Gossip] = true
		}
	}
	var storage, others []string
	for _, addr := range g.unseen() {
		if isStorage[addr] {
			storage = append(storage, addr)
		} else {
			others = append(others, addr)
		}
	}
	return append(sample(storage, count), sample(others, count)...)
}

// unseen returns the known and seed addresses at which gossip sees no live member.
func (g *gossip) unseen() []string {
	alive := g.alive()
	skip := map[string]bool{"": true, g.address(): true}
	var addrs []string
	g.mu.Lock()
	for id, p := range g.mu.peers {
		if alive[id] {
			skip[p.Gossip] = true
		} else {
			addrs = append(addrs, p.Gossip)
		}
	}
	g.mu.Unlock()
	var out []string
	for _, addr := range append(addrs, g.seeds()...) {
		if !skip[addr] {
			skip[addr] = true
			out = append(out, addr)
		}
	}
	return out
}

// alive returns the members that gossip sees, including this one. A suspected member counts as
// alive until memberlist declares it dead.
func (g *gossip) alive() map[ring.MemberID]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.mu.alive)
}

// liveAddresses returns the sorted gossip addresses of the members that gossip sees, including this one.
func (g *gossip) liveAddresses() (addrs []string) {
	for id := range g.alive() {
		if id == g.self {
			addrs = append(addrs, g.address())
		} else if p, ok := g.peer(id); ok {
			addrs = append(addrs, p.Gossip)
		}
	}
	slices.Sort(addrs)
	return addrs
}

// sees reports whether gossip considers the given member alive.
func (g *gossip) sees(id ring.MemberID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.alive[id]
}

// sawStart reports whether the given start is the last of that member which this process has seen running.
func (g *gossip) sawStart(id ring.MemberID, start uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return start > 0 && g.mu.countedStarts[id] == start
}

// peer returns the last known addresses of the given member.
func (g *gossip) peer(id ring.MemberID) (datadir.Peer, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p, ok := g.mu.peers[id]
	return p, ok
}

// setAddress stores a gRPC address that a member has reported in a direct call.
func (g *gossip) setAddress(id ring.MemberID, grpc string, starts uint64) {
	g.mu.Lock()
	p := g.mu.peers[id]
	moved := p.GRPC != grpc
	p.ID = id
	p.GRPC = grpc
	p.Starts = starts
	g.mu.peers[id] = p
	g.mu.dirty = g.mu.dirty || moved
	g.mu.Unlock()
	if moved {
		g.changed()
	}
}

// changedPeers returns all known members. It returns nil if nothing has changed since the last call.
func (g *gossip) changedPeers() map[ring.MemberID]datadir.Peer {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.mu.dirty {
		return nil
	}
	g.mu.dirty = false
	return maps.Clone(g.mu.peers)
}

// setPeersChanged makes the next call of changedPeers return all members.
func (g *gossip) setPeersChanged() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.dirty = true
}

// close announces that this member stops, and shuts gossip down. It must be called only once.
func (g *gossip) close() {
	if err := g.list.Leave(leaveWithin); err != nil {
		g.log.Debug("gossip: leaving", "error", err)
	}
	if err := g.list.Shutdown(); err != nil {
		g.log.Debug("gossip: closing", "error", err)
	}
}
