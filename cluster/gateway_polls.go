package cluster

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// gatewayPolls remembers when each gateway last asked this member for the cluster state. Behind a
// firewall, these polls are a gateway's only sign of life. The zero value is ready to use.
type gatewayPolls struct {
	mu struct {
		sync.Mutex
		last map[ring.MemberID]time.Time
	}
}

// record notes a poll of the given member, if s lists it as a gateway.
func (p *gatewayPolls) record(s *state.State, id ring.MemberID, now time.Time) {
	if !isGatewayIn(s, id) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.last == nil {
		p.mu.last = make(map[ring.MemberID]time.Time)
	}
	if _, isKnown := p.mu.last[id]; !isKnown {
		maps.DeleteFunc(p.mu.last, func(other ring.MemberID, _ time.Time) bool { return !isGatewayIn(s, other) })
	}
	p.mu.last[id] = now
}

// has reports whether a poll that q asks for has arrived.
func (p *gatewayPolls) has(q pollQuery, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, ok := p.mu.last[q.Gateway]
	return ok && now.Sub(last) < q.Within
}

// pollQuery asks a storage member whether a gateway has polled it recently.
type pollQuery struct {
	Gateway ring.MemberID `json:"gateway"`
	Within  time.Duration `json:"within"`
}

// findPoll asks all storage members whether they have had a poll that q asks for. It also reports
// whether all have answered.
func (n *Node) findPoll(ctx context.Context, q pollQuery) (isFound, haveAllAnswered bool) {
	if n.polls.has(q, clock.Now()) {
		return true, true
	}
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	var found, missed atomic.Bool
	var all sync.WaitGroup
	for id, m := range n.State().Members {
		addr, _ := n.peers.resolve(id)
		if m.Role != state.RoleStorage || m.Gone || id == n.id {
			continue
		}
		all.Go(func() {
			a, err := n.ask(ctx, addr, callClock, callRequest{Poll: &q})
			if err != nil {
				missed.Store(true)
			}
			if a.HasPoll {
				found.Store(true)
			}
		})
	}
	all.Wait()
	return found.Load(), !missed.Load()
}

// silentGatewayAfter is how long a gateway must have been silent before a new gateway may take its name.
const silentGatewayAfter = 5 * followEvery

// freeGatewayName removes the gateway that has the name of successor, unless that one still runs. The
// successor is a gateway whose directory is empty, or was reset.
func (n *Node) freeGatewayName(ctx context.Context, successor state.Member) error {
	m, isTaken := n.State().MemberNamed(successor.Name)
	if !isTaken || m.ID == successor.ID || m.Role != state.RoleGateway || successor.Role != state.RoleGateway {
		return nil
	}
	var answers bool
	var probe sync.WaitGroup
	probe.Go(func() { answers = n.answers(m.ID) })
	hasPolled, _ := n.findPoll(ctx, pollQuery{Gateway: m.ID, Within: silentGatewayAfter})
	probe.Wait()
	if answers {
		return replica.ReasonNameTaken.Errorf("the name %q belongs to the gateway at %s, which still runs: use another name", m.Name, m.GRPC)
	}
	if hasPolled { // This is no refusal, because that gateway may have just ended.
		return replica.Errorf(replica.KindUnavailable,
			"the name %q belongs to the gateway at %s, which ran within the last %v: if it still runs, use another name",
			m.Name, m.GRPC, silentGatewayAfter)
	}
	err := n.consensus.apply(ctx, state.Command{RemoveMember: &state.RemoveMember{ID: m.ID}})
	if state.IsRefusal(err) {
		return nil // Somebody else has removed it, or the join will be refused for the same reason.
	}
	return err
}
