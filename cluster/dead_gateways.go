package cluster

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

const (
	// removeGatewayAfter is the default of Config.RemoveGatewayAfter. It outlasts the reboot of a host.
	removeGatewayAfter = 5 * time.Minute
	// checkGatewaysEvery is how often the leader looks for gateways that are down.
	checkGatewaysEvery = 5 * time.Second
)

func (b *nodeBase) removeGatewayAfter() time.Duration {
	return cmp.Or(b.config.RemoveGatewayAfter, removeGatewayAfter)
}

// removeDeadGateways removes the gateways that stay down while this member leads, until the node stops.
// A gateway that only polls, as from behind a firewall, is not down.
func (n *Node) removeDeadGateways() {
	var downtimes downtimeTracker
	clock.Every(n.ctx, min(checkGatewaysEvery, n.removeGatewayAfter()), func() {
		down := n.downGateways()
		downtimes.keepOnly(down)
		for _, m := range down {
			away := downtimes.record(m, true, clock.Now())
			if away < n.removeGatewayAfter() {
				continue
			}
			hasPolled, haveAllAnswered := n.findPoll(n.ctx, pollQuery{Gateway: m.ID, Within: n.removeGatewayAfter()})
			if hasPolled {
				downtimes.record(m, false, clock.Now())
			} else if haveAllAnswered {
				n.removeGateway(m, away)
			}
		}
	})
}

// downGateways returns the gateways that gossip does not see, and that answer no probe. It returns none
// unless this member leads, and sees all storage members: a gateway may still work with one that is
// beyond a network partition.
func (n *Node) downGateways() []state.Member {
	if leader, _ := n.consensus.leader(); leader != n.id {
		return nil
	}
	alive := n.Alive()
	var unseen []state.Member
	for id, m := range n.State().Members {
		switch {
		case alive[id] || m.Gone:
		case m.Role == state.RoleStorage:
			return nil
		default:
			unseen = append(unseen, m)
		}
	}
	var probes sync.WaitGroup
	var answered sync.Map
	for _, m := range unseen {
		probes.Go(func() {
			if n.answers(m.ID) {
				answered.Store(m.ID, true)
			}
		})
	}
	probes.Wait()
	return slices.DeleteFunc(unseen, func(m state.Member) bool {
		_, hasAnswered := answered.Load(m.ID)
		return hasAnswered
	})
}

// removeGateway removes a gateway that was found down, unless it has come back since, or is still needed.
func (n *Node) removeGateway(m state.Member, away time.Duration) {
	s := n.State()
	isBack := s.Members[m.ID].Starts != m.Starts || n.peers.gossip.Load().Sees(m.ID)
	if isBack || isLastToRunAService(s, m.ID) {
		return
	}
	if err := n.consensus.propose(state.Command{RemoveMember: &state.RemoveMember{ID: m.ID}}); err != nil {
		n.log.Debug("removing a gateway that is down failed", "name", m.Name, "error", err)
		return
	}
	event.GatewayRemoved.Report(n.log, "name", m.Name, "id", m.ID, "away", away.Round(time.Second))
}

// isLastToRunAService reports whether the cluster would lose a service with the given member. Calls and
// messages would then be refused for good, instead of waiting for the service.
func isLastToRunAService(s *state.State, id ring.MemberID) bool {
	return slices.ContainsFunc(s.Members[id].Capabilities.Names(), func(name string) bool {
		c := state.Capability(name)
		if _, _, isService := c.Service(); !isService {
			return false
		}
		for other, m := range s.Members {
			if other != id && !m.Gone && m.Has(c) {
				return false
			}
		}
		return true
	})
}
