package raftlog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// spreadVotes takes one step toward an equal number of voters in each zone, so that losing one of
// three zones leaves a majority. It reports whether it has changed the raft configuration.
//
// A vote moves in two steps: a member in a zone with few voters is promoted, and then a member in
// the zone with the most voters is demoted. The first step requires all voters to be up, so that
// neither step endangers the majority.
func (l *Log) spreadVotes(
	s *state.State, suffrage map[ring.MemberID]raft.ServerSuffrage, isFollower func(ring.MemberID) bool,
) (bool, error) {
	var voters, others []ring.MemberID // without the leader, which keeps its vote
	inZone := map[string]int{s.Members[l.self].Zone: 1}
	for id, has := range suffrage {
		switch m := s.Members[id]; {
		case id == l.self:
		case has == raft.Voter:
			voters = append(voters, id)
			inZone[m.Zone]++
		case m.Starts > 0 && !m.Leaving:
			others = append(others, id)
		}
	}
	if 1+len(voters) < VotersMax {
		return false, nil
	}
	votesAround := func(id ring.MemberID) int { return inZone[s.Members[id].Zone] }
	isDown := func(id ring.MemberID) bool { return !isFollower(id) }
	giver := slices.MaxFunc(voters, func(a, b ring.MemberID) int { return cmp.Compare(votesAround(a), votesAround(b)) })
	if 1+len(voters) > VotersMax {
		if i := slices.IndexFunc(voters, isDown); i >= 0 {
			giver = voters[i]
		}
		err := l.ask(func() raft.Future { return l.raft.DemoteVoter(raft.ServerID(giver.String()), 0, raftDial) })
		if err != nil {
			return false, fmt.Errorf("raft: demoting voter %s: %w", s.NameOf(giver), err)
		}
		return true, nil
	}
	// Pick a non-voter to promote. The list is in random order, so if the chosen member is down, a
	// later call may pick another.
	i := slices.IndexFunc(others, func(id ring.MemberID) bool { return votesAround(id)+1 < votesAround(giver) })
	if i < 0 || isDown(others[i]) || slices.ContainsFunc(voters, isDown) {
		return false, nil
	}
	name := others[i].String()
	err := l.ask(func() raft.Future {
		return l.raft.AddVoter(raft.ServerID(name), raft.ServerAddress(name), 0, raftDial)
	})
	if err != nil {
		return false, fmt.Errorf("raft: promoting %s to voter: %w", s.NameOf(others[i]), err)
	}
	return true, nil
}
