package cluster

import (
	"maps"

	"github.com/ringd/ringd/ring"
)

// Sentinels returns Config.Sentinel of the other members that have one, as gossip last saw it. It includes members that are
// down, because a client may forget the addresses that it is not told again.
func (n *Node) Sentinels() map[ring.MemberID]string {
	g, agreed := n.peers.gossip.Load(), n.State()
	if g == nil || agreed == nil {
		return nil
	}
	g.mu.Lock()
	peers := maps.Clone(g.mu.peers)
	g.mu.Unlock()
	all := make(map[ring.MemberID]string)
	for id, m := range agreed.Members {
		if at := peers[id].Sentinel; at != "" && !m.Gone {
			all[id] = at
		}
	}
	return all
}
