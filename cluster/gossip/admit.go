package gossip

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/gossip/internal/gossipwire"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// StrangersMax limits how many nodes gossip admits that are not in this member's copy of the
// cluster state. A member that has just joined is briefly such a node. If it is refused,
// Gossip.Rejoin finds it later.
const StrangersMax = 64

var _ memberlist.AliveDelegate = memberlistDelegate{}

// NotifyAlive implements memberlist.AliveDelegate. Memberlist ignores a node if the result is an
// error. Without this check, each made-up name would be remembered and dialed forever.
func (g memberlistDelegate) NotifyAlive(n *memberlist.Node) error {
	id, err := ring.ParseMemberID(n.Name)
	switch {
	case err != nil || id.String() != n.Name:
		return errors.New("the node's name is not a member id")
	case n.Addr.To16() == nil || len(n.Meta) > memberlist.MetaMaxSize:
		return errors.New("the node's address or metadata has the wrong length")
	case id != g.self && g.isOfAnotherHistory(id, n):
		return errors.New("the node's start was recorded at an address that this member's cluster state lacks")
	case id == g.self || g.isMember(id):
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.mu.strangers, func(stranger ring.MemberID, _ bool) bool { return g.isMember(stranger) })
	if !g.mu.strangers[id] && len(g.mu.strangers) >= StrangersMax {
		return fmt.Errorf("the node is not in the cluster state, and %d such nodes were admitted already", StrangersMax)
	}
	g.mu.strangers[id] = true
	return nil
}

// isOfAnotherHistory reports whether a member claims a recorded start at an address of which this member
// knows nothing. It may be one of several copies that have formed a cluster of their own, whose gossip a
// gateway passes on. If this member's state only lags, Gossip.Rejoin finds the member later.
func (g *Gossip) isOfAnotherHistory(id ring.MemberID, n *memberlist.Node) bool {
	var m Meta
	if json.Unmarshal(n.Meta, &m) != nil || !m.Counted {
		return false
	}
	known, _ := g.Peer(id)
	return known.GRPC != m.GRPC && g.isUnrecorded(id, m.GRPC)
}

// logRefusal logs why a message was dropped. Only a wrong key needs the attention of an operator.
func (g *Gossip) logRefusal(from net.Addr, reason error) {
	if !errors.Is(reason, gossipwire.ErrKey) {
		g.log.Debug("gossip: a message was dropped", "from", from, "error", reason)
		return
	}
	event.GossipKeyRefused.Report(g.log, "from", from, "error", reason)
}
