package state

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestStageRefuses(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, add(6), change(4, Change{Leave: true}))
	zone, long := "east", strings.Repeat("z", memberZoneBytesMax+1)
	gateway := someMember(7)
	gateway.Role = RoleGateway
	s = mustApply(t, s, Command{AddMember: &AddMember{gateway}})
	leaving := mustApply(t, s, movesOf(s, false))
	gone := mustApply(t, s, change(1, Change{Remove: true}))
	gone = mustApply(t, gone, movesOf(gone, false, all(gone, 0, 1, 5)...))
	stale, early := movesOf(s, false), movesOf(s, false)
	stale.CommitPlan.Revision--
	early.CommitPlan.Epoch.Number--
	for name, c := range map[string]struct {
		s    *State
		c    Command
		kind replica.Kind
		want string
	}{
		"nothing":             {s, Command{Stage: &Stage{}}, replica.KindInvalid, "none"},
		"says nothing":        {s, change(1, Change{}), replica.KindInvalid, "m1 says nothing"},
		"no member":           {s, change(9, Change{Join: true}), replica.KindNotFound, "not in this cluster"},
		"joins again":         {s, change(1, Change{Join: true}), replica.KindPrecondition, "joined already"},
		"two at once":         {s, change(6, Change{Join: true, Leave: true}), replica.KindPrecondition, "only one of"},
		"leaves, is removed":  {s, change(4, Change{Remove: true}), replica.KindPrecondition, "drop what is staged"},
		"gateway":             {s, change(7, Change{Join: true}), replica.KindPrecondition, "gateway"},
		"weight":              {s, change(1, Change{Weight: memberWeightMax + 1}), replica.KindInvalid, "1 to 1000"},
		"negative weight":     {s, change(1, Change{Weight: -1}), replica.KindInvalid, "weight"},
		"zone":                {s, change(1, Change{Zone: &long}), replica.KindInvalid, "zone"},
		"zone without slots":  {s, change(6, Change{Zone: &zone}), replica.KindPrecondition, "m6 has not joined"},
		"is leaving":          {leaving, change(4, Change{Weight: 2}), replica.KindPrecondition, "cancel its moves"},
		"is gone":             {gone, change(1, Change{Leave: true}), replica.KindPrecondition, "can't come back"},
		"nothing staged":      {leaving, Command{Unstage: &Unstage{}}, replica.KindPrecondition, "nothing is staged"},
		"stale revision":      {s, stale, replica.KindAborted, "plan again"},
		"stale epoch":         {s, early, replica.KindAborted, "plan again"},
		"not its slot":        {s, movesOf(s, false, move(0, 0, 2, 5)), replica.KindInvalid, "does not own"},
		"no such slot":        {s, movesOf(s, false, move(0, 3, 2, 5)), replica.KindInvalid, "does not own"},
		"no such partition":   {s, movesOf(s, false, move(8, 0, 1, 5)), replica.KindInvalid, "does not own"},
		"owns it already":     {s, movesOf(s, false, move(0, 0, 1, 2)), replica.KindInvalid, "can't take it"},
		"to one that leaves":  {s, movesOf(s, false, move(0, 0, 1, 4)), replica.KindInvalid, "can't take it"},
		"to one not joined":   {s, movesOf(s, false, move(0, 0, 1, 6)), replica.KindInvalid, "can't take it"},
		"removed with slots":  {s, Command{RemoveMember: &RemoveMember{ID: memberID(1)}}, replica.KindPrecondition, "leave first"},
		"removed, no member":  {s, Command{RemoveMember: &RemoveMember{ID: memberID(9)}}, replica.KindNotFound, ""},
		"removed, last one":   {firstState(t), Command{RemoveMember: &RemoveMember{ID: memberID(1)}}, replica.KindPrecondition, "last one"},
		"cancel with no move": {s, cancel(), replica.KindPrecondition, "no move"},
	} {
		next, err := c.s.Apply(c.c)
		if err == nil || replica.KindOf(err) != c.kind || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %v that says %q", name, err, c.kind, c.want)
		}
		if next != c.s {
			t.Errorf("%s: a refused command changed the state", name)
		}
	}
	kept := mustApply(t, s, change(1, Change{Leave: true}))
	_, err := kept.Apply(movesOf(kept, false))
	mustSay(t, err, "leaves partition 0 with m1")
	if got := mustApply(t, s, Command{Unstage: &Unstage{}}); len(got.Staged) != 0 || got.Revision == s.Revision {
		t.Errorf("after unstage: %v, revision %d", got.Staged, got.Revision)
	}
}

// TestRevision: the revision grows with everything that can lead to another plan.
func TestRevision(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, add(6))
	same := mustApply(t, s, start(6, 0, "x"))
	if same.Revision != s.Revision {
		t.Error("the start of a member that is in no plan changes the plan")
	}
	staged := mustApply(t, s, change(6, Change{Join: true}))
	heavier := start(6, 0, "x")
	heavier.StartMember.Weight = 5
	for name, got := range map[string]*State{
		"staging":                    staged,
		"weight of one to join":      mustApply(t, staged, heavier),
		"one to join is removed":     mustApply(t, staged, Command{RemoveMember: &RemoveMember{ID: memberID(6)}}),
		"one without slots, removed": mustApply(t, s, Command{RemoveMember: &RemoveMember{ID: memberID(5)}}),
	} {
		from := s
		if got != staged && len(got.Staged) > 0 || got.Removed[memberID(6)] {
			from = staged
		}
		if got.Revision == from.Revision {
			t.Errorf("%s: the revision stays %d", name, got.Revision)
		}
	}
	doomed := mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4), move(1, 0, 1, 5)))
	doomed = mustApply(t, doomed, change(4, Change{Remove: true}))
	if got := mustApply(t, doomed, finish(2)); got.Revision != doomed.Revision {
		t.Error("another's move changed the plan")
	}
	if got := mustApply(t, doomed, finish(1)); got.Revision == doomed.Revision {
		t.Error("a slot that came to a member to be removed did not change the plan")
	}
}

// TestStagedChangesAddUp checks how two changes of one member are merged.
func TestStagedChangesAddUp(t *testing.T) {
	long, none := strings.Repeat("z", 64), ""
	for _, c := range []struct {
		member              byte
		first, second, want Change
	}{
		{4, Change{Join: true}, Change{Weight: 1000}, Change{Join: true, Weight: 1000}},
		{1, Change{Leave: true, Weight: 2}, Change{Zone: &long}, Change{Leave: true, Weight: 2, Zone: &long}},
		{1, Change{Remove: true, Zone: &long}, Change{Weight: 2}, Change{Remove: true, Weight: 2, Zone: &long}},
		{1, Change{Weight: 3, Zone: &long}, Change{Weight: 2, Zone: &none}, Change{Weight: 2, Zone: &none}},
		{1, Change{Leave: true, Own: true}, Change{Leave: true, Own: true}, Change{Leave: true, Own: true}},
		{1, Change{Weight: 2}, Change{Leave: true, Own: true}, Change{Leave: true, Weight: 2}},
		{1, Change{Leave: true, Own: true}, Change{Weight: 2}, Change{Leave: true, Weight: 2}},
	} {
		s := mustApply(t, ownedState(t, 4), change(c.member, c.first))
		if next := mustApply(t, s, change(c.member, c.second)); next.Staged[memberID(c.member)] != c.want || next.Revision == s.Revision {
			t.Errorf("%+v and %+v: %+v, revision %d", c.first, c.second, next.Staged, next.Revision)
		}
	}
	for _, other := range []Change{{Leave: true}, {Remove: true}} {
		_, err := mustApply(t, ownedState(t, 4), change(4, Change{Join: true})).Apply(change(4, other))
		mustSay(t, err, "only one of")
	}
	_, err := ownedState(t, 4).Apply(change(4, Change{Weight: 2}))
	mustSay(t, err, "has not joined")
}

// TestCommitChangesOnlyWhatIsStaged checks that zone and weight change independently, and that a zone can be cleared.
func TestCommitChangesOnlyWhatIsStaged(t *testing.T) {
	s, east, none := ownedState(t, 4), "east", ""
	for _, step := range []struct {
		change Change
		zone   string
		weight int
	}{{Change{Zone: &east}, east, 1}, {Change{Weight: 3}, east, 3}, {Change{Zone: &none}, none, 3}} {
		s = mustApply(t, s, change(1, step.change))
		s = mustApply(t, s, movesOf(s, false))
		if got := s.Candidates(); len(got) != 3 || got[0] != (ring.Member{ID: memberID(1), Zone: step.zone, Weight: step.weight}) {
			t.Errorf("after %+v: %+v", step.change, got)
		}
	}
}

// TestRestartOfAJoiningMember checks that a restart invalidates the plan if the zone changes, and not otherwise.
func TestRestartOfAJoiningMember(t *testing.T) {
	s := mustApply(t, ownedState(t, 4), change(4, Change{Join: true}))
	restart := start(4, 0, "n")
	mustApply(t, s, restart, commit(t, s))
	restart.StartMember.Zone = "east"
	_, err := mustApply(t, s, restart).Apply(commit(t, s))
	mustSay(t, err, "plan again")
}
