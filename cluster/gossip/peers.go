package gossip

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// Alive returns the members that gossip sees, including this one. A suspected member counts as
// alive until memberlist declares it dead.
func (g *Gossip) Alive() map[ring.MemberID]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.mu.alive)
}

// LiveAddresses returns the sorted gossip addresses of the members that gossip sees, including this one.
func (g *Gossip) LiveAddresses() (addrs []string) {
	for id := range g.Alive() {
		if id == g.self {
			addrs = append(addrs, g.Address())
		} else if p, ok := g.Peer(id); ok {
			addrs = append(addrs, p.Gossip)
		}
	}
	slices.Sort(addrs)
	return addrs
}

// Sees reports whether gossip considers the given member alive.
func (g *Gossip) Sees(id ring.MemberID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.alive[id]
}

// SawStart reports whether the given start is the last of that member which this process has seen running.
func (g *Gossip) SawStart(id ring.MemberID, start uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return start > 0 && g.mu.countedStarts[id] == start
}

// Peer returns the last known addresses of the given member.
func (g *Gossip) Peer(id ring.MemberID) (datadir.Peer, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p, ok := g.mu.peers[id]
	return p, ok
}

// SetAddress stores a gRPC address that a member has reported in a direct call.
func (g *Gossip) SetAddress(id ring.MemberID, grpc string, starts uint64) {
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

// ChangedPeers returns all known members. It returns nil if nothing has changed since the last call.
func (g *Gossip) ChangedPeers() map[ring.MemberID]datadir.Peer {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.mu.dirty {
		return nil
	}
	g.mu.dirty = false
	return maps.Clone(g.mu.peers)
}

// SetPeersChanged makes the next call of ChangedPeers return all members.
func (g *Gossip) SetPeersChanged() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.dirty = true
}

// Versions returns the log version that each other live member has last gossiped.
func (g *Gossip) Versions() map[ring.MemberID]uint64 {
	alive := g.Alive()
	g.mu.Lock()
	defer g.mu.Unlock()
	out := maps.Clone(g.mu.versions)
	maps.DeleteFunc(out, func(id ring.MemberID, _ uint64) bool { return !alive[id] })
	return out
}

// LiveReleases returns the version of the program that each other live member has last gossiped.
func (g *Gossip) LiveReleases() map[ring.MemberID]string {
	alive := g.Alive()
	g.mu.Lock()
	defer g.mu.Unlock()
	out := maps.Clone(g.mu.releases)
	maps.DeleteFunc(out, func(id ring.MemberID, _ string) bool { return !alive[id] })
	return out
}

// ForgetDeparted removes what gossip knows of the departed peers that it no longer sees. Those that
// still have a role in raft stay, because an election may need their votes.
func (g *Gossip) ForgetDeparted(s *state.State, roles map[ring.MemberID]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, id := range departedPeers(g.mu.peers, s) {
		if g.mu.alive[id] || roles[id] != "" {
			continue
		}
		delete(g.mu.peers, id)
		delete(g.mu.versions, id)
		delete(g.mu.countedStarts, id)
		delete(g.mu.releases, id)
		delete(g.mu.offers, id)
		g.mu.dirty = true
	}
}

// departedPeers returns the peers that were removed from the cluster. A peer that s does not know at
// all may have joined since, so StrangersMax of those don't count as departed.
func departedPeers(peers map[ring.MemberID]datadir.Peer, s *state.State) []ring.MemberID {
	var removed, unknown []ring.MemberID
	for id := range peers {
		if s.Removed[id] {
			removed = append(removed, id)
		} else if _, isMember := s.Members[id]; !isMember {
			unknown = append(unknown, id)
		}
	}
	return append(removed, unknown[min(len(unknown), StrangersMax):]...)
}
