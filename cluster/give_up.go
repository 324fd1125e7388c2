package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// giveUpAfter is the default of Config.GiveUpAfter. It outlasts a restart, and a short network partition.
	giveUpAfter = 30 * time.Second
	// downtimeGapMax is the longest gap between two checks of a down member. After a longer gap, its
	// downtime is counted from zero.
	downtimeGapMax = 20 * time.Second
	// probeWithin is the timeout for probing a member that seems to be down. It is shorter than
	// callTimeout, because the probe may run during the join call of the member's replacement.
	probeWithin = callTimeout / 2
)

var errStillRuns = errors.New("the member can't be removed, because it still seems to run")

// downtimeTracker tracks how long each member has been found down. The zero value is ready to use.
type downtimeTracker struct {
	mu struct {
		sync.Mutex
		of map[ring.MemberID]memberDowntime
	}
}

// memberDowntime is a period in which every check found a member down, and the member did not restart.
type memberDowntime struct {
	starts      uint64
	first, last time.Time
}

// record records the result of a check of m, and returns how long m has been down without
// interruption.
func (a *downtimeTracker) record(m state.Member, isDown bool, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !isDown {
		delete(a.mu.of, m.ID)
		return 0
	}
	known := a.mu.of[m.ID]
	if known.starts != m.Starts || now.Sub(known.last) > downtimeGapMax {
		known = memberDowntime{starts: m.Starts, first: now}
	}
	known.last = now
	if a.mu.of == nil {
		a.mu.of = make(map[ring.MemberID]memberDowntime)
	}
	a.mu.of[m.ID] = known
	return now.Sub(known.first)
}

// keepOnly ends the downtime of all members but the given ones.
func (a *downtimeTracker) keepOnly(down []state.Member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	kept := make(map[ring.MemberID]memberDowntime, len(down))
	for _, m := range down {
		kept[m.ID] = a.mu.of[m.ID]
	}
	a.mu.of = kept
}

// GiveUp removes m, which is known to be permanently lost, provided that no acknowledged write is
// lost with it. Otherwise it returns the reason as an error. Call it every few seconds: it succeeds
// only on the raft leader, and only after every call for Config.GiveUpAfter has found m down.
func (n *Node) GiveUp(m state.Member) error { return n.giveUp(m, nil) }

// giveUp is GiveUp, with an optional successor that takes the member's name.
func (n *Node) giveUp(m state.Member, successor *state.Member) error {
	alive := n.Alive()
	leader, hasLeader := n.consensus.leader()
	leads := leader == n.id
	// Only the leader probes m. A joining replacement asks the members one by one, and would otherwise
	// wait for a probe at each of them.
	isDown := alive != nil && !alive[m.ID] && !(leads && n.answers(m.ID))
	away := n.absent.record(m, isDown && leads, clock.Now())
	switch {
	case !isDown:
		return errStillRuns
	case !hasLeader:
		return errors.New("the members have no leader: start a majority of them with their data, or see ringctl recover")
	}
	c, err := n.planGiveUp(n.ctx, n.State(), m.ID, successor)
	if err != nil {
		return err
	}
	onlyStages := c.GiveUp != nil && c.GiveUp.Plan == nil // An operator has declared m lost, and will commit the plan.
	if wait := cmp.Or(n.config.GiveUpAfter, giveUpAfter); !leads || (away < wait && !onlyStages) {
		return fmt.Errorf("not removed yet: the leader removes the member once it has been down for %v", wait)
	}
	if c.GiveUp != nil {
		c.GiveUp.Starts = m.Starts // Lets the command detect that m has restarted since it was found down.
	}
	if err := n.consensus.propose(c); err != nil {
		return err
	}
	if !onlyStages {
		event.MemberGivenUp.Report(n.log, "name", m.Name, "id", m.ID, "away",
			away.Round(time.Second), "replaced", successor != nil)
	}
	return nil
}

// planGiveUp calls s.PlanGiveUp. A member that runs, but has lost data itself, counts as down.
func (n *Node) planGiveUp(
	ctx context.Context, s *state.State, id ring.MemberID, successor *state.Member,
) (state.Command, error) {
	sources := n.Alive()
	if n.config.RebuildSources != nil {
		sources = n.config.RebuildSources(ctx, id)
	}
	return s.PlanGiveUp(id, successor, func(other ring.MemberID) bool { return sources[other] })
}

// answers reports whether the given member responds at its last address. Another member may have
// that address by now.
func (n *Node) answers(id ring.MemberID) bool {
	addr, ok := n.peers.resolve(id)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(n.ctx, probeWithin)
	defer cancel()
	a, err := n.ask(ctx, addr, callClock, callRequest{})
	return err == nil && a.From == id
}

// freeName tries to remove the member that has the same name as successor, a new member that
// replaces it. It returns nil once the name is free.
func (n *Node) freeName(successor state.Member) error {
	m, isTaken := n.State().MemberCalled(successor.Name)
	if !isTaken || m.ID == successor.ID {
		return nil
	}
	if added, ok := n.State().Members[successor.ID]; ok {
		return replica.Errorf(replica.KindPrecondition, "member %v is named %q, not %q: a member keeps its name",
			added.ID, added.Name, successor.Name)
	}
	if err := n.giveUp(m, &successor); err != nil {
		return replica.ReasonNameTaken.Errorf("the name %q belongs to member %v: %v", m.Name, m.ID, err)
	}
	return nil
}
