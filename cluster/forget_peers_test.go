package cluster

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossip"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

func addGateway(n byte, services ...string) state.Command {
	c := addMember(n)
	m := &c.AddMember.Member
	m.Role, m.WireVersion = state.RoleGateway, 11
	for _, name := range services {
		m.Capabilities = m.Capabilities.With(state.ServiceCapability(name, ""))
	}
	return c
}

// TestDepartedPeersAreForgotten checks which addresses a member keeps of those that an earlier release has saved.
func TestDepartedPeersAreForgotten(t *testing.T) {
	h := idleHost(t, gateway)
	s := h.node.State()
	known := map[ring.MemberID]datadir.Peer{memberID(1): {GRPC: "member:1"}}
	for n := byte(10); n < 13; n++ {
		s = after(s, addGateway(n), removeMember(memberID(n)))
		known[memberID(n)] = datadir.Peer{GRPC: "removed:1"}
	}
	for n := range byte(gossip.StrangersMax + 5) {
		known[memberID(100+n)] = datadir.Peer{GRPC: "unknown:1"}
	}
	h.adopt(s)
	check(t, h.dir.SetPeers(known))
	check(t, h.node.peers.open(0))
	h.node.consensus.setRolesHeard(map[ring.MemberID]string{memberID(10): "voter"})
	live := gossipNode(11, gossip.Meta{Format: metaFormat, GRPC: "live:1"})
	h.memberlist.Events.NotifyJoin(live)
	h.node.peers.addSeeds([]string{live.Address(), "never seen"})
	saved := func() map[string]int {
		h.node.peers.save()
		counts := make(map[string]int)
		for _, p := range must(h.dir.Peers()) {
			counts[p.GRPC]++
		}
		return counts
	}
	wantEqual(t, "while one removed member votes, and one runs", saved(),
		map[string]int{"member:1": 1, "unknown:1": gossip.StrangersMax, "removed:1": 1, "live:1": 1})
	h.node.consensus.setRolesHeard(nil)
	h.memberlist.Events.NotifyLeave(live)
	h.node.peers.savePaused.Store(false)
	wantEqual(t, "afterwards", saved(), map[string]int{"member:1": 1, "unknown:1": gossip.StrangersMax})
	wantEqual(t, "seeds", h.node.peers.seeds(), []string{"never seen"})
}

// TestStorageMembersComeFirst checks that many gateways that are down don't hide the storage members.
func TestStorageMembersComeFirst(t *testing.T) {
	h := idleHost(t)
	h.withGossip()
	s := h.node.State()
	for n := byte(1); n < 200; n++ {
		if n > 3 {
			s = after(s, addGateway(n))
		}
		start := startMember(memberID(n), 0, fmt.Sprintf("m%d:1", n))
		start.StartMember.Gossip = fmt.Sprintf("m%03d:2", n)
		s = after(s, start)
	}
	h.adopt(s)
	asked := h.node.starts.addressesToAsk([]string{"named:1"})
	slices.Sort(asked[1:4])
	wantEqual(t, "asked at the start", asked[:4], []string{"named:1", "m1:1", "m2:1", "m3:1"})
}
