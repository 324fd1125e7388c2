package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/ring"
)

func TestReturnAsksFewOfMany(t *testing.T) {
	const many = 100
	h := idleHost(t)
	var asked atomic.Int64
	reply, known := leads(h.node.State()), make(map[ring.MemberID]datadir.Peer)
	for i := range byte(many) {
		p := datadir.Peer{ID: memberID(100 + i), GRPC: fmt.Sprint("peer:", i)}
		known[p.ID] = p
		h.net.play(p.GRPC, func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
			asked.Add(1)
			return reply(ctx, kind, q)
		})
	}
	check(t, h.dir.SetPeers(known))
	calls := func() int64 {
		check(t, h.node.starts.returnToCluster(within(t)))
		return asked.Swap(0)
	}
	if n := calls(); n == 0 || n > askedMax {
		t.Errorf("%d members were asked", n)
	}
	h.node.config.GRPC = "moved:1"
	wantEqual(t, "calls from a new address", calls(), many)
	h.node.config.GRPC, reply = h.addr, disconnects
	wantEqual(t, "calls if nobody answers", calls(), many)
}

// TestVotesSpreadOverZones begins with all five votes in one zone of three.
func TestVotesSpreadOverZones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := logOf(t, 9)[0]
		h.updateServers(h.node.State(), true)
		s, others := after(h.node.State(), create("copy")), []string{"b", "b", "c", "c"}
		for id, role := range h.node.Roles() {
			m := s.Members[id]
			if m.Zone = "a"; !raftlog.Votes(role) {
				m.Zone, others = others[0], others[1:]
			}
			s.Members[id] = m
		}
		mostInAZone := func() (most int) {
			in := make(map[string]int)
			for id, role := range h.node.Roles() {
				if zone := s.Members[id].Zone; raftlog.Votes(role) {
					in[zone]++
					most = max(most, in[zone])
				}
			}
			return most
		}
		h.updateServers(s, false)
		wantEqual(t, "votes of a zone while members are away", mostInAZone(), 5)
		h.updateServers(s, true)
		wantEqual(t, "roles", h.updateServers(s, true), map[string]int{"leader": 1, "voter": 4, "nonvoter": 4})
		wantEqual(t, "votes of a zone", mostInAZone(), 2)
	})
}
