package cluster

import (
	"slices"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// forgetDeparted removes the addresses of the members that have left the cluster. Seeds at which
// gossip has seen a member are removed too: they are now that member's address, and go with it.
func (ps *peerDirectory) forgetDeparted() {
	g := ps.gossip.Load()
	ps.mu.Lock()
	if len(ps.mu.named) > 0 {
		seen := g.liveAddresses()
		ps.mu.named = slices.DeleteFunc(ps.mu.named, func(addr string) bool { return slices.Contains(seen, addr) })
	}
	ps.mu.Unlock()
	g.forgetDeparted(ps.State(), ps.roles())
}

// forgetDeparted removes what gossip knows of the departed peers that it no longer sees. Those that
// still have a role in raft stay, because an election may need their votes.
func (g *gossip) forgetDeparted(s *state.State, roles map[ring.MemberID]string) {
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
// all may have joined since, so strangersMax of those don't count as departed.
func departedPeers(peers map[ring.MemberID]datadir.Peer, s *state.State) []ring.MemberID {
	var removed, unknown []ring.MemberID
	for id := range peers {
		if s.Removed[id] {
			removed = append(removed, id)
		} else if _, isMember := s.Members[id]; !isMember {
			unknown = append(unknown, id)
		}
	}
	return append(removed, unknown[min(len(unknown), strangersMax):]...)
}
