package raftlog

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// VotersMax is the maximum number of raft voters, which keeps the quorum small. Additional members
// are non-voters.
const VotersMax = 5

// RoleLeader is the role of the raft leader.
const RoleLeader = "leader"

// Votes reports whether a member with the given raft role is a voter.
func Votes(role string) bool { return role == "voter" || role == RoleLeader }

// UpdateServers reconciles the raft configuration with s, if this member is the leader. It reports
// whether anything changed.
//   - New members take part without a vote at first, so that a member which never starts does not count for
//     majorities.
//   - A member gets a vote once it has started and isFollower holds for it, as long as there are fewer than
//     VotersMax.
//   - Votes are spread over the zones: see spreadVotes.
//   - Members that are out of the cluster are removed from the log. If the leader itself is out,
//     another member becomes the leader and removes it. A member that is leaving keeps its vote
//     until it is out.
func (l *Log) UpdateServers(s *state.State, isFollower func(ring.MemberID) bool) (bool, error) {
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
		case has != raft.Voter && voters < VotersMax && m.Starts > 0 && isFollower(id):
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

// Leader returns the leader that this member knows, if any.
func (l *Log) Leader() (ring.MemberID, bool) {
	_, id := l.raft.LeaderWithID()
	parsed, err := ring.ParseMemberID(string(id))
	return parsed, err == nil
}

// Roles returns each server's role: RoleLeader, "voter" or "nonvoter".
func (l *Log) Roles() map[ring.MemberID]string {
	out := make(map[ring.MemberID]string)
	f := l.raft.GetConfiguration()
	if f.Error() != nil {
		return out
	}
	leader, _ := l.Leader()
	for _, s := range f.Configuration().Servers {
		id, err := ring.ParseMemberID(string(s.ID))
		if err != nil {
			continue
		}
		switch {
		case id == leader:
			out[id] = RoleLeader
		case s.Suffrage == raft.Voter:
			out[id] = "voter"
		default:
			out[id] = "nonvoter"
		}
	}
	return out
}

// GiveUpLead asks another voter to take over, if this member is the leader.
func (l *Log) GiveUpLead() error {
	if l.raft.State() != raft.Leader {
		return nil
	}
	return l.transferLead()
}

// transferLead asks another voter to take over. It fails while an entry is uncommitted, because raft
// would then wait for a follower to catch up. If a leader is deposed during such a wait, the wait may
// never end, and the member refuses all entries in its later terms (the library's issue 696).
func (l *Log) transferLead() error {
	if l.raft.CommitIndex() < l.raft.LastIndex() {
		return errors.New("the last entry of the log is not committed yet")
	}
	return l.ask(l.raft.LeadershipTransfer)
}
