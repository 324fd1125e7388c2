package state

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// AwaitsNewDisk reports whether c is an operator's confirmation that the member's data is lost. That is
// a removal which needs no operator's commit: a successor with the member's name commits it when it joins.
func (c Change) AwaitsNewDisk() bool { return c.Remove && c.Own }

// memberAwaitingNewDisk returns a member whose data is confirmed to be lost.
func (s *State) memberAwaitingNewDisk() (Member, bool) {
	for id, c := range s.Staged {
		if c.AwaitsNewDisk() {
			return s.Members[id], true
		}
	}
	return Member{}, false
}

// PlanNewDisk returns the command that confirms that the data of member id is lost. It returns an error
// unless a successor could take the member's place now, without a loss of acknowledged writes. isUp
// reports whether a member is up.
func (s *State) PlanNewDisk(id ring.MemberID, isUp func(ring.MemberID) bool) (Command, error) {
	m, staged := s.Members[id], s.Staged[id]
	switch {
	case isUp(id):
		return Command{}, replica.Errorf(replica.KindPrecondition,
			"member %s runs, or did a moment ago: if its data is lost, stop it, and wait until it is listed as dead", m.Name)
	case m.Leaving:
		return Command{}, replica.Errorf(replica.KindPrecondition,
			"member %s is leaving, so it gets no new disk: %s", m.Name, finishLeaveAdvice(m))
	case staged.Remove && !staged.AwaitsNewDisk():
		return Command{}, replica.ReasonOtherwiseStaged.Errorf(
			"the removal of member %s is staged, and waits for a commit: drop what is staged first", m.Name)
	}
	confirm := Command{Stage: &Stage{Changes: map[ring.MemberID]Change{id: {Remove: true, Own: true}}}}
	confirmed, err := s.Apply(confirm)
	if err != nil {
		return Command{}, err
	}
	successor := m
	successor.ID[0]++ // Any unused id will do for a dry run.
	if _, err := confirmed.PlanGiveUp(id, &successor, isUp); err != nil {
		return Command{}, err
	}
	return confirm, nil
}

// NameTakenError returns the error for a new member that wants the name of m.
func NameTakenError(m Member) error {
	advice := "a new member needs another name"
	switch {
	case m.Gone:
		advice = "it was removed, and until its data is rebuilt, " + advice
	case m.Leaving:
		advice = "that member is leaving; if its disk is only not mounted, mount it; " + finishLeaveAdvice(m) + "; " + advice
	case m.Role == RoleStorage:
		advice = `if that member's disk is only not mounted, mount it; if its data is lost, run "ringctl replace-disk ` + m.Name +
			`", and start again (docs/members.md#replacing-a-disk); ` + advice
	}
	return replica.ReasonNameTaken.Errorf("the name %q belongs to member %v, and this data directory is empty: %s", m.Name, m.ID, advice)
}

// finishLeaveAdvice says how to go on with the leave of a member that can't hand over its data.
func finishLeaveAdvice(m Member) string {
	return `if its data is lost, finish the leave with "ringctl remove ` + m.Name + `" and "ringctl commit"`
}
