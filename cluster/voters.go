package cluster

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

const (
	// votersMax is the maximum number of raft voters, which keeps the quorum small. Additional members
	// are non-voters.
	votersMax = 5
	// updateServersEvery is how often the leader reconciles the raft configuration with the cluster's
	// members.
	updateServersEvery = 500 * time.Millisecond
)

// keepServers runs until the node stops. On the leader, it adds members to the raft configuration
// and removes them. Each change waits for a majority.
func (cs *consensus) keepServers() {
	for clock.Sleep(cs.ctx, clock.UntilTick(updateServersEvery)) {
		s := cs.State()
		if s == nil {
			continue
		}
		changed, err := cs.raft.Load().updateServers(s, cs.isFollower)
		if err != nil {
			cs.log.Debug("members of the log", "error", err)
		}
		if changed {
			cs.notify()
		}
	}
}

// isFollower reports whether the given member is up and recognizes this member as its raft leader.
// Gossip alone can't qualify a member as a voter: gossip reports a dead member as alive for up to
// half a minute, and a live member may follow another raft log.
func (cs *consensus) isFollower(id ring.MemberID) bool {
	if id == cs.id {
		return true
	}
	addr, ok := cs.peers.resolve(id)
	if !ok || !cs.peers.alive()[id] || cs.stuck()[id] > 0 {
		return false
	}
	a, err := cs.ask(cs.ctx, addr, callState, callRequest{Known: new(state.IDOf(cs.State()))})
	if err != nil {
		return false
	}
	if len(a.State) > 0 {
		s, err := state.Decode(a.State)
		if err != nil || !s.SharesLog(cs.State()) {
			return false
		}
	}
	leader, ok := leaderIn(a.Roles)
	return ok && leader == cs.id
}

// updateServers reconciles the raft configuration with s, if this member is the leader. It reports
// whether anything changed.
//   - New members take part without a vote at first, so that a member which never starts does not count for
//     majorities.
//   - A member gets a vote once it has started and isFollower holds for it, as long as there are fewer than
//     votersMax.
//   - Votes are spread over the zones: see spreadVotes.
//   - Members that are out of the cluster are removed from the log. If the leader itself is out,
//     another member becomes the leader and removes it. A member that is leaving keeps its vote
//     until it is out.
func (l *raftLog) updateServers(s *state.State, isFollower func(ring.MemberID) bool) (bool, error) {
	if l.raft.State() != raft.Leader {
		return false, nil
	}
	f := l.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return false, err
	}
	changed, voters := false, 0
	suffrage := make(map[ring.MemberID]raft.ServerSuffrage)
	for _, server := range f.Configuration().Servers {
		id, err := ring.ParseMemberID(string(server.ID))
		if err != nil {
			return changed, fmt.Errorf("raft: parsing the id of server %q: %w", server.ID, err)
		}
		if s.IsOut(id) && id != l.self {
			if err := l.ask(func() raft.Future { return l.raft.RemoveServer(server.ID, 0, raftDial) }); err != nil {
				return changed, fmt.Errorf("raft: removing server %s: %w", server.ID, err)
			}
			changed = true
			continue
		}
		suffrage[id] = server.Suffrage
		if server.Suffrage == raft.Voter {
			voters++
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.Members), ring.MemberID.Compare) {
		m := s.Members[id]
		has, in := suffrage[id]
		var add func(raft.ServerID, raft.ServerAddress, uint64, time.Duration) raft.IndexFuture
		switch {
		case m.Role != state.RoleStorage || s.IsOut(id):
			continue
		case !in:
			add = l.raft.AddNonvoter
		case has != raft.Voter && voters < votersMax && m.Starts > 0 && isFollower(id):
			add = l.raft.AddVoter
			voters++
		default:
			continue
		}
		name := id.String()
		err := l.ask(func() raft.Future { return add(raft.ServerID(name), raft.ServerAddress(name), 0, raftDial) })
		if err != nil {
			return changed, fmt.Errorf("raft: adding %s: %w", m.Name, err)
		}
		changed = true
	}
	if _, in := suffrage[l.self]; in && s.IsOut(l.self) && voters > 1 {
		if err := l.transferLead(); err != nil {
			return changed, fmt.Errorf("raft: transferring leadership: %w", err)
		}
	}
	if changed || s.IsOut(l.self) {
		return changed, nil
	}
	return l.spreadVotes(s, suffrage, isFollower)
}

// roleLeader is the role of the raft leader.
const roleLeader = "leader"

// votes reports whether a member with the given raft role is a voter.
func votes(role string) bool { return role == "voter" || role == roleLeader }

// Roles returns each member's role in raft: "leader", "voter" or "nonvoter".
func (n *Node) Roles() map[ring.MemberID]string { return n.consensus.roles() }

// Voters returns the members that have a vote in raft, in no particular order.
func (n *Node) Voters() (ids []ring.MemberID) {
	for id, role := range n.Roles() {
		if votes(role) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (cs *consensus) roles() map[ring.MemberID]string {
	if r := cs.raft.Load(); r != nil {
		return r.roles()
	}
	if roles := cs.rolesHeard.Load(); roles != nil {
		return *roles
	}
	return nil
}

// leader returns the raft leader, if there is one.
func (cs *consensus) leader() (ring.MemberID, bool) {
	if r := cs.raft.Load(); r != nil {
		return r.leader()
	}
	return leaderIn(cs.roles())
}

// leaderIn returns the leader among the roles that Node.Roles returned.
func leaderIn(roles map[ring.MemberID]string) (ring.MemberID, bool) {
	for id, role := range roles {
		if role == roleLeader {
			return id, true
		}
	}
	return ring.MemberID{}, false
}

func (l *raftLog) leader() (ring.MemberID, bool) {
	_, id := l.raft.LeaderWithID()
	parsed, err := ring.ParseMemberID(string(id))
	return parsed, err == nil
}

func (l *raftLog) roles() map[ring.MemberID]string {
	out := make(map[ring.MemberID]string)
	f := l.raft.GetConfiguration()
	if f.Error() != nil {
		return out
	}
	leader, _ := l.leader()
	for _, s := range f.Configuration().Servers {
		id, err := ring.ParseMemberID(string(s.ID))
		if err != nil {
			continue
		}
		switch {
		case id == leader:
			out[id] = roleLeader
		case s.Suffrage == raft.Voter:
			out[id] = "voter"
		default:
			out[id] = "nonvoter"
		}
	}
	return out
}
