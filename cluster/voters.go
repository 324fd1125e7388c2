package cluster

import (
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// updateServersEvery is how often the leader reconciles the raft configuration with the cluster's members.
const updateServersEvery = 500 * time.Millisecond

// keepServers runs until the node stops. On the leader, it adds members to the raft configuration
// and removes them. Each change waits for a majority.
func (cs *consensus) keepServers() {
	for clock.Sleep(cs.ctx, clock.UntilTick(updateServersEvery)) {
		s := cs.State()
		if s == nil {
			continue
		}
		changed, err := cs.raft.Load().UpdateServers(s, cs.isFollower)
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

// Roles returns each member's role in raft: "leader", "voter" or "nonvoter".
func (n *Node) Roles() map[ring.MemberID]string { return n.consensus.roles() }

// Voters returns the members that have a vote in raft, in no particular order.
func (n *Node) Voters() (ids []ring.MemberID) {
	for id, role := range n.Roles() {
		if raftlog.Votes(role) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (cs *consensus) roles() map[ring.MemberID]string {
	if r := cs.raft.Load(); r != nil {
		return r.Roles()
	}
	if roles := cs.rolesHeard.Load(); roles != nil {
		return *roles
	}
	return nil
}

// leader returns the raft leader, if there is one.
func (cs *consensus) leader() (ring.MemberID, bool) {
	if r := cs.raft.Load(); r != nil {
		return r.Leader()
	}
	return leaderIn(cs.roles())
}

// leaderIn returns the leader among the roles that Node.Roles returned.
func leaderIn(roles map[ring.MemberID]string) (ring.MemberID, bool) {
	for id, role := range roles {
		if role == raftlog.RoleLeader {
			return id, true
		}
	}
	return ring.MemberID{}, false
}
