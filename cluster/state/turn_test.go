package state

import (
	"maps"
	"testing"

	"github.com/ringd/ringd/ring"
)

// withTurns returns s with members that all run release 0.4.
func withTurns(s *State) *State {
	s = s.clone()
	for id, m := range s.Members {
		m.Capabilities = capabilitiesOf(8)
		s.Members[id] = m
	}
	return s
}

func take(n byte, after uint64) Command {
	return Command{TakeTurn: &TakeTurn{ID: memberID(n), After: after}}
}

func refusalOf(s *State, c Command) error {
	_, err := s.Apply(c)
	return err
}

func TestTurn(t *testing.T) {
	mustSay(t, refusalOf(ownedState(t, 4), take(1, 0)), "first upgrade")
	s := withTurns(ownedState(t, 4))
	mustSay(t, refusalOf(s, take(9, 0)), "not in this cluster")

	held := mustApply(t, s, take(4, 0))
	mustSay(t, refusalOf(held, take(2, 1)), "m4 has the turn")
	mustSay(t, refusalOf(held, start(4, 0, "older")), "upgrade it")
	mustSay(t, refusalOf(held, add(5)), "upgrade it")
	if decoded, err := Decode(encoded(t, held)); err != nil || decoded.Turn != held.Turn {
		t.Errorf("the turn is not stored: %v", err)
	}

	restart := start(4, 0, "again")
	restart.StartMember.Capabilities = capabilitiesOf(8)
	gone, m := held.clone(), held.Members[memberID(4)]
	m.Gone = true
	gone.Members[m.ID] = m
	for how, ended := range map[string]*State{"restart": mustApply(t, held, restart), "removal": mustApply(t, held, remove(4)), "loss": gone} {
		mustSay(t, refusalOf(ended, take(2, 0)), "meanwhile")
		if holder, ok := mustApply(t, ended, take(2, 1)).TurnHolder(); !ok || holder.Name != "m2" {
			t.Errorf("after the holder's %s, the turn is with %q", how, holder.Name)
		}
	}
}

// Two members leave one after the other. What a person has staged is neither committed nor dropped.
func TestLeaveWithoutStaging(t *testing.T) {
	s := mustApply(t, ownedState(t, 6), change(4, Change{Join: true}), change(5, Change{Join: true}))
	s = mustApply(t, s, commit(t, s), change(6, Change{Join: true}), change(5, Change{Weight: 2}))
	_, err := s.LeaveOf(memberID(5))
	mustSay(t, err, "first upgrade")

	s = withTurns(s)
	outdated, _ := s.LeaveOf(memberID(4))
	for _, n := range []byte{5, 4} {
		leave, err := s.LeaveOf(memberID(n))
		if err != nil {
			t.Fatal(err)
		}
		if s = mustApply(t, s, Command{Leave: &leave}); !s.Members[memberID(n)].Leaving {
			t.Errorf("member %d is not leaving", n)
		}
		if n == 5 {
			mustSay(t, refusalOf(s, Command{Leave: &outdated}), "plan again")
		}
	}
	if !maps.Equal(s.Staged, map[ring.MemberID]Change{memberID(6): {Join: true}}) || s.Members[memberID(6)].Placed || s.check() != nil {
		t.Errorf("staged: %v, check: %v", s.Staged, s.check())
	}
	mustSay(t, refusalOf(s, take(1, 0)), "meanwhile")
	if _, err := s.LeaveOf(memberID(3)); err == nil {
		t.Error("two members are left for three replicas")
	}
}

// The log and the stored state keep these bytes.
func TestTurnBytes(t *testing.T) {
	id := `"` + memberID(1).String() + `"`
	for want, c := range map[string]Command{
		`{"format":1,"take_turn":{"id":` + id + `,"after":2}}`:                                take(1, 2),
		`{"format":1,"leave":{"id":` + id + `,"plan":{"epoch":{"generation":0,"number":0}}}}`: {Leave: &Leave{ID: memberID(1)}},
	} {
		if got, err := c.Encode(); err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
