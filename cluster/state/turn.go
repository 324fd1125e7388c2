package state

import (
	"cmp"
	"maps"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Turn records which member was last allowed to stop, so that members that are told to stop do so
// one after the other. See DESIGN.md of package internal/member/stoppolicy.
type Turn struct {
	// Number counts the TakeTurn and Leave commands. If it changes after a member has checked that
	// stopping is safe, that member must check again.
	Number uint64 `json:"number"`
	// Member is the last member that was allowed to stop, and Starts is its start count at that time.
	Member ring.MemberID `json:"member,omitzero"`
	Starts uint64        `json:"starts,omitempty"`
}

// TurnHolder returns the member that was last given permission to stop, unless it has since
// restarted or left the cluster.
func (s *State) TurnHolder() (Member, bool) {
	m, ok := s.Members[s.Turn.Member]
	return m, ok && !m.Gone && m.Starts == s.Turn.Starts
}

// TakeTurn gives a member the exclusive permission to stop. The cluster state does not know which
// members are up. So the member must first check that the cluster can do without it, and that the
// member that stopped last (Turn.Member) has caught up.
type TakeTurn struct {
	ID ring.MemberID `json:"id"`
	// After is the Turn.Number that the member saw before it checked that stopping is safe. The command
	// is refused if the number has changed.
	After uint64 `json:"after"`
}

func (s *State) takeTurn(c TakeTurn) error {
	if err := s.checkMayGo(c.ID); err != nil {
		return err
	}
	if holder, held := s.TurnHolder(); held {
		return replica.Errorf(replica.KindPrecondition, "member %s has the turn to stop, and members stop one at a time", holder.Name)
	}
	if c.After != s.Turn.Number {
		return replica.Errorf(replica.KindAborted, "another member has stopped or begun to leave meanwhile")
	}
	s.Turn = Turn{Number: s.Turn.Number + 1, Member: c.ID, Starts: s.Members[c.ID].Starts}
	return nil
}

func (s *State) checkMayGo(id ring.MemberID) error {
	if _, ok := s.Members[id]; !ok {
		return replica.Errorf(replica.KindNotFound, "member %v is not in this cluster", id)
	}
	return s.CheckNotOut(id)
}

// Leave decommissions one member without staging the change. Changes staged for other members stay
// staged.
type Leave struct {
	ID   ring.MemberID `json:"id"`
	Plan CommitPlan    `json:"plan"`
}

// LeaveOf returns the command that decommissions the given member. It returns an error if the other
// members can't take its replica slots.
func (s *State) LeaveOf(id ring.MemberID) (Leave, error) {
	alone := s.clone()
	if err := cmp.Or(s.CheckOldMembers(Command{Leave: new(Leave)}), alone.stageOnlyLeave(id)); err != nil {
		return Leave{}, err
	}
	from, err := alone.Planned()
	if err != nil {
		return Leave{}, err
	}
	p, err := ring.Plan(from.Ring, from.Candidates())
	if err != nil {
		return Leave{}, replica.Errorf(replica.KindPrecondition, "%v", err)
	}
	return Leave{ID: id, Plan: s.CommitOf(p, false)}, nil
}

// stageOnlyLeave replaces all staged changes with one that decommissions the given member.
func (s *State) stageOnlyLeave(id ring.MemberID) error {
	if err := cmp.Or(s.checkMayGo(id), s.CheckOwners()); err != nil {
		return err
	}
	leave, err := Change{}.with(s.Members[id], Change{Leave: true})
	s.Staged = map[ring.MemberID]Change{id: leave}
	s.StagedReplicas = 0
	return err
}

func (s *State) leave(c Leave) error {
	staged, replicas := s.Staged, s.StagedReplicas
	if err := s.stageOnlyLeave(c.ID); err != nil {
		return err
	}
	if err := s.commitPlan(c.Plan); err != nil {
		return err
	}
	maps.DeleteFunc(staged, func(id ring.MemberID, _ Change) bool {
		_, stays := s.Members[id]
		return id == c.ID || !stays
	})
	s.Staged = staged
	s.StagedReplicas = replicas
	s.Turn.Number++
	return nil
}
