package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// logOf returns n members that run only raft, which works in virtual time. All have a counted start in the state.
// The first member leads, and has not yet added the others to the log.
func logOf(t *testing.T, n int, options ...func(*Config)) []*host {
	f, s := newFakeNet(), firstState(t)
	clear(s.Members)
	var hosts []*host
	for i := range n {
		h := newHost(t, f, fmt.Sprint("server", i))
		check(t, h.prepare(append(options, func(c *Config) { c.heartbeat = 0 })...))
		s = after(s, state.Command{AddMember: &state.AddMember{Member: h.node.member()}}, startMember(h.node.ID(), 0, h.addr))
		h.node.starts.count.Store(1)
		hosts = append(hosts, h)
	}
	for i, h := range hosts {
		check(t, h.dir.SetCluster(s.ClusterID, i == 0))
		h.adopt(s)
		check(t, h.node.consensus.enterLog())
	}
	for range 2 { // The second call stands for a restart after a crash.
		wantEqual(t, "the first entry is written", hosts[0].node.consensus.writeFirstEntry(""), true)
	}
	wantEqual(t, "the log is still to begin", hosts[0].dir.MustBegin(""), false)
	return hosts
}

// updateServers lets the leader adapt the log's servers to s until nothing changes, and counts their roles.
func (h *host) updateServers(s *state.State, following bool) map[string]int {
	for range 5 {
		if !must(h.node.consensus.raft.Load().UpdateServers(s, func(ring.MemberID) bool { return following })) {
			break
		}
	}
	count := make(map[string]int)
	for _, role := range h.node.Roles() {
		count[role]++
	}
	return count
}

// TestAtMostFiveVoters checks which of seven members get a vote, and that a removed voter is replaced.
func TestAtMostFiveVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := logOf(t, 7)[0]
		s := h.node.State()
		with := func(edit func(*state.Member)) *state.State {
			next := after(s, create("copy"))
			for id, m := range next.Members {
				edit(&m)
				next.Members[id] = m
			}
			return next
		}
		none, five := map[string]int{"leader": 1, "nonvoter": 6}, map[string]int{"leader": 1, "voter": 4, "nonvoter": 2}
		wantEqual(t, "gateways", h.updateServers(with(func(m *state.Member) { m.Role = state.RoleGateway }), true), map[string]int{"leader": 1})
		wantEqual(t, "not following", h.updateServers(s, false), none)
		wantEqual(t, "not started", h.updateServers(with(func(m *state.Member) { m.Starts = 0 }), true), none)
		wantEqual(t, "following", h.updateServers(s, true), five)
		wantEqual(t, "leaving", h.updateServers(with(func(m *state.Member) { m.Leaving = true }), false), five)
		roles := h.node.Roles()
		wantEqual(t, "voters gone", h.updateServers(with(func(m *state.Member) { m.Gone = roles[m.ID] == "voter" }), true), map[string]int{"leader": 1, "voter": 2})
	})
}

// TestWhoCountsAsFollower checks that a follower is live, answers, shares the log and knows its leader.
func TestWhoCountsAsFollower(t *testing.T) {
	h := idleHost(t)
	meet(t, h.withGossip(), 2)
	s, roles := h.node.State(), map[ring.MemberID]string{h.node.ID(): raftlog.RoleLeader}
	for name, c := range map[string]struct {
		peer script
		want bool
	}{
		"same state":       {answers(callResponse{Roles: roles}), true},
		"older state":      {answers(callResponse{Roles: roles, State: must(firstState(t).Encode())}), true},
		"other log":        {answers(callResponse{Roles: roles, State: must(recoveredBy(s, 2).Encode())}), false},
		"unreadable state": {answers(callResponse{Roles: roles, State: []byte("{}")}), false},
		"other leader":     {leads(s), false},
		"no leader":        {answers(callResponse{}), false},
		"no answer":        {disconnects, false},
	} {
		h.net.play("live:1", c.peer)
		wantEqual(t, name, h.node.consensus.isFollower(memberID(2)), c.want)
	}
	h.net.play("m3:1", answers(callResponse{Roles: roles}))
	wantEqual(t, "not seen by gossip", h.node.consensus.isFollower(memberID(3)), false)
}

// TestRemovedVoterWaits checks that a removed member keeps voting while the log needs it, but not for ever.
func TestRemovedVoterWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := logOf(t, 2)[0]
		h.node.running.Go(h.node.departure.depart)
		clock.Sleep(t.Context(), time.Minute)
		check(t, h.node.Apply(within(t), removeMember(h.node.ID())))
		clock.Sleep(t.Context(), 29*time.Second)
		check(t, h.failure())
		clock.Sleep(t.Context(), 3*time.Second)
		wantEqual(t, "failure", h.failure(), ErrRemoved)
	})
}

// TestLeaderOfTwoHandsOver checks that a removed leader hands over even if only one other voter exists.
func TestLeaderOfTwoHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := logOf(t, 2)
		h, other := hosts[0], hosts[1]
		h.updateServers(h.node.State(), true)
		h.updateServers(after(h.node.State(), removeMember(h.node.ID())), true)
		rolesAre(other, "it leads", func(roles map[ring.MemberID]string) bool { return roles[other.node.ID()] == raftlog.RoleLeader })
	})
}
