package state

import (
	"testing"

	"github.com/ringd/ringd/ring"
)

// sharingState returns four members that speak a version, and share the type "t" with n=1 and the type "wide" with n=3.
func sharingState(t *testing.T, wireVersion uint32) *State {
	s := joined(t, 4)
	for id, m := range s.Members {
		m.Capabilities = capabilitiesOf(wireVersion)
		s.Members[id] = m
	}
	link := linkCommand(asItIs)
	wide := link.SetLink.Share[0]
	wide.Name, wide.N = "wide", 3
	return mustApply(t, s, link, Command{ShareType: &ShareType{Type: wide}})
}

func rebuildWithLoss(t *testing.T, s *State) *State {
	s = mustApply(t, s, change(1, Change{Remove: true}))
	return mustApply(t, s, movesOf(s, true, all(s, 0, 1, 4)...))
}

func TestLossesBeginANewHistory(t *testing.T) {
	s := sharingState(t, 8)
	for name, c := range map[string]struct {
		after      *State
		harmsWider bool
	}{
		"accepted loss":    {mustApply(t, s, s.LossOfAll()), true},
		"recovery":         {mustRecover(t, s, 1), true},
		"rebuild with n=1": {rebuildWithLoss(t, s), false},
	} {
		hasLost := func(bucketType string) bool { return c.after.Histories[bucketType].LostIn != ring.Epoch{} }
		if !hasLost("t") || hasLost("wide") != c.harmsWider {
			t.Errorf("%s: the histories are %v", name, c.after.Histories)
		}
	}
	older := start(2, s.Members[memberID(2)].Starts, "x")
	older.StartMember.Capabilities = capabilitiesOf(7)
	_, err := s.Apply(older)
	mustSay(t, err, "upgrade it")
}

// An older member applies the same commands, and can't read a history.
func TestNoHistoryBesideAnOlderMember(t *testing.T) {
	s := sharingState(t, 7)
	if s.LossOfAll() != (Command{}) || s.NewOrigins("t", map[string]uint64{"other": 1}) != (Command{}) {
		t.Error("there is a command that an older member can't read")
	}
	if after := mustRecover(t, rebuildWithLoss(t, s), 2); len(after.Histories) > 0 {
		t.Errorf("the histories are %v", after.Histories)
	}
}

func TestOriginsOfThirdSitesHaveToAgree(t *testing.T) {
	s := sharingState(t, 8)
	s = mustApply(t, s, s.NewOrigins("t", map[string]uint64{"third": 1}))
	if got := s.CheckOrigins("t", s.Histories["t"].Origins) + s.CheckOrigins("t", map[string]uint64{"fourth": 2, "third": 2}); got != "third" {
		t.Errorf("the origins differ for %q", got)
	}
}
