package cluster

import (
	"github.com/ringd/ringd/cluster/gossip"
	"github.com/ringd/ringd/ring"
)

// Sentinels returns the Redis Sentinel addresses (Config.Sentinel) of the other members, as last
// gossiped. It includes members that are down, because a client may forget addresses that are
// missing from a reply.
func (n *Node) Sentinels() map[ring.MemberID]string {
	g, clusterState := n.peers.gossip.Load(), n.State()
	if g == nil || clusterState == nil {
		return nil
	}
	all := make(map[ring.MemberID]string)
	for id, m := range clusterState.Members {
		if p, _ := g.Peer(id); p.Sentinel != "" && !m.Gone {
			all[id] = p.Sentinel
		}
	}
	return all
}

// OfferRedis tells the other members that Sentinel may send clients to this member at the given address.
// The empty address withdraws the offer. A call that changes nothing is cheap.
func (n *Node) OfferRedis(address string) {
	if g := n.peers.gossip.Load(); g != nil {
		g.OfferRedis(address)
	}
}

// RedisOffers returns the addresses that live members have advertised with OfferRedis, oldest
// first. The order is the same on all members.
func (n *Node) RedisOffers() []gossip.RedisOffer {
	g, clusterState := n.peers.gossip.Load(), n.State()
	if g == nil || clusterState == nil {
		return nil
	}
	return g.RedisOffers(clusterState)
}
