package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// GiveUp is the command that removes a permanently lost member, and optionally passes its name on
// to a new member. PlanGiveUp builds it.
type GiveUp struct {
	ID ring.MemberID `json:"id"`
	// Starts is the member's start count when it was found to be down. If it has restarted since, the
	// command is refused.
	Starts uint64 `json:"starts"`
	// Successor, if set, is a new member with the same name. It joins in the same step, and the
	// former member's name gets a suffix.
	Successor *Member `json:"successor,omitempty"`
	// Plan, if set, commits the member's removal and discards all other staged changes. Otherwise the
	// removal is only staged.
	Plan *CommitPlan `json:"plan,omitempty"`
}

// formerSuffix returns the suffix that is appended to a lost member's name when a new member takes
// over that name.
func (m Member) formerSuffix() string { return "~" + m.ID.String()[:6] }

// OwnName returns the name that the member uses for itself and in its certificate. It differs from
// m.Name only if the member was renamed because a replacement took over its name.
func (m Member) OwnName() string {
	name, _, _ := strings.Cut(m.Name, m.formerSuffix()) // each replacement adds the suffix, also after an aborted one
	return name
}

// MemberCalled is like MemberNamed, but if the name is free, it also finds the member that uses it for
// itself. A member keeps its suffix if its replacement is aborted.
func (s *State) MemberCalled(name string) (Member, bool) {
	if m, ok := s.MemberNamed(name); ok {
		return m, true
	}
	for _, m := range s.Members {
		if m.OwnName() == name && !m.Gone {
			return m, true
		}
	}
	return Member{}, false
}

// PlanGiveUp returns the command that automatically removes the lost member id. successor may be
// nil. isUp reports whether another member is up, with all its data. If acknowledged writes might be
// lost, or something else must happen first, the error says what an operator can do.
//
// If an operator has already staged the member's removal, the command stages the successor's join
// too, but commits nothing. The operator can then commit a plan that loses data. A removal that awaits a
// new disk is committed like any automatic one.
func (s *State) PlanGiveUp(id ring.MemberID, successor *Member, isUp func(ring.MemberID) bool) (Command, error) {
	m := s.Members[id]
	c := &GiveUp{ID: id, Starts: m.Starts, Successor: successor}
	next := s.clone()
	if next.Staged[id].AwaitsNewDisk() {
		delete(next.Staged, id)
	}
	awaited, awaitsAnother := next.memberAwaitingNewDisk()
	switch byPerson := next.StagedByPerson(); {
	case m.Gone:
		return Command{}, replica.Errorf(replica.KindPrecondition,
			"the member was removed, and its partitions are still being rebuilt")
	case !m.Placed && !s.inRingOrMoves(id):
		return Command{RemoveMember: &RemoveMember{ID: id}}, nil
	case successor != nil && next.Staged[id].Remove:
		_, err := s.Apply(Command{GiveUp: c})
		return Command{GiveUp: c}, err
	case awaitsAnother:
		return Command{}, replica.Errorf(replica.KindPrecondition,
			"member %s is to start with its new disk first: start it, or ringctl abort", awaited.Name)
	case byPerson != "":
		return Command{}, replica.Errorf(replica.KindPrecondition,
			"a person has staged changes of %s: ringctl commit, or ringctl abort", byPerson)
	}
	next.Staged = nil
	if err := cmp.Or(s.CheckOldMembers(Command{GiveUp: c}), next.stageGiveUp(*c)); err != nil {
		return Command{}, err
	}
	from, err := next.Planned()
	if err != nil {
		return Command{}, err
	}
	placement, err := ring.Plan(from.Ring, from.Candidates())
	if err != nil {
		return Command{}, replica.Errorf(replica.KindPrecondition, "can't place the partitions without the member: %v", err)
	}
	c.Plan = new(next.CommitOf(placement, false))
	if err := next.commitPlan(next.CommitOf(placement, true)); err != nil {
		return Command{}, err
	}
	// Members that are down may be lost too, so don't count on their data for the rebuild.
	for other, record := range next.Members {
		record.Gone = record.Gone || !isUp(other)
		next.Members[other] = record
	}
	for _, move := range next.Moves {
		if short := next.findShortage(move, next.classes()); short != nil {
			return Command{}, replica.Errorf(replica.KindPrecondition,
				"the members that are up may lack acknowledged writes to bucket types of n=%d: bring back the members that are down, with their data, wait for those that are starting or have lost data, or accept the loss: run \"ringctl remove %s\", start its replacement if it has one, and run \"ringctl commit --accept-data-loss\"", short.n, m.Name)
		}
	}
	return Command{GiveUp: c}, nil
}

// StagedByPerson returns a comma-separated list of what an operator has staged changes for: member
// names, and the words "the number of replicas". It omits changes that members staged themselves.
func (s *State) StagedByPerson() string {
	var names []string
	for id, c := range s.Staged {
		if !c.Own || c.AwaitsNewDisk() {
			names = append(names, s.Members[id].Name)
		}
	}
	if s.StagedReplicas != 0 {
		names = append(names, "the number of replicas")
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func (s *State) giveUp(c GiveUp) error {
	if c.Plan == nil {
		return s.stageGiveUp(c)
	}
	s.Staged = nil // If an operator has staged a change since planning, commitPlan fails and the change is kept.
	if err := s.stageGiveUp(c); err != nil {
		return err
	}
	return s.commitPlan(*c.Plan)
}

func (s *State) stageGiveUp(c GiveUp) error {
	m, ok := s.Members[c.ID]
	if !ok || m.Starts != c.Starts {
		return replica.Errorf(replica.KindAborted, "member %s has restarted, or was already removed", s.NameOf(c.ID))
	}
	s.GivenUp++
	changes := map[ring.MemberID]Change{c.ID: {Remove: true}}
	if c.Successor != nil {
		m.Name += m.formerSuffix()
		if _, isTaken := s.MemberNamed(m.Name); isTaken || m.Validate() != nil {
			return replica.Errorf(replica.KindPrecondition, "member %s can't be renamed to %q to free its name for its replacement: the new name is taken or invalid", m.OwnName(), m.Name)
		}
		s.Members[c.ID] = m
		if err := s.addMember(*c.Successor); err != nil {
			return err
		}
		changes[c.Successor.ID] = Change{Join: true}
	}
	return s.stage(Stage{Changes: changes})
}
