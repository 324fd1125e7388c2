package state

import (
	"bytes"
	"testing"
	"time"
)

var raiseTime = time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC)

// startAs returns the command for the next start of member 1, with the given wire version.
func startAs(s *State, wire uint32) Command {
	starts := s.Members[memberID(1)].Starts
	c := start(1, starts, string(rune('a'+starts)))
	c.StartMember.WireVersion = wire
	c.StartMember.Capabilities = capabilitiesOf(wire)
	return c
}

func withWindow(s *State, window time.Duration) Settings {
	settings := s.Settings
	settings.OnceWindow = window
	return settings
}

func mustSetWindow(t *testing.T, s *State, window time.Duration, at time.Time) *State {
	t.Helper()
	c, err := s.ChangeSettings(withWindow(s, window), at)
	if err != nil {
		t.Fatal(err)
	}
	return mustApply(t, s, c)
}

func TestEarlierKeysKeepTheirWindow(t *testing.T) {
	s := firstState(t)
	s = mustApply(t, s, startAs(s, 12))
	at := raiseTime
	for _, window := range []time.Duration{time.Hour, 3 * time.Hour, 9 * time.Hour} {
		at = at.Add(10 * time.Minute)
		s = mustSetWindow(t, s, window, at)
	}
	s, err := Decode(encoded(t, s))
	if err != nil {
		t.Fatal(err)
	}
	for after, want := range map[time.Duration]time.Duration{
		0: time.Hour, 21 * time.Minute: time.Hour, 25 * time.Minute: 3 * time.Hour, 35 * time.Minute: 9 * time.Hour,
	} {
		if got := s.OnceWindowAt(raiseTime.Add(after)); got != want {
			t.Errorf("a key from %v after the beginning has a window of %v, want %v", after, got, want)
		}
	}

	s = mustSetWindow(t, s, 24*time.Hour, at.Add(10*time.Hour))
	if len(s.WindowRaises) != 1 || s.OnceWindowAt(raiseTime) != 9*time.Hour {
		t.Errorf("long after the earlier raises, the state has %v", s.WindowRaises)
	}
	for range 3 {
		s = mustSetWindow(t, mustSetWindow(t, s, time.Hour, at), 24*time.Hour, at.Add(10*time.Hour))
	}
	if len(s.WindowRaises) != 1 || s.OnceWindowAt(raiseTime) != time.Hour {
		t.Errorf("after the same raise several times, the state has %v", s.WindowRaises)
	}
}

func TestARecoveryKeepsTheRaisesOfTheWindow(t *testing.T) {
	s := ownedState(t, 3)
	s.WindowRaises = []WindowRaise{{From: time.Minute, Until: raiseTime.UnixMilli()}}
	if got := mustRecover(t, s, 1).OnceWindowAt(raiseTime); got != time.Minute {
		t.Errorf("the window is %v", got)
	}
}

func TestOlderMembersNeverMeetARaiseOfTheWindow(t *testing.T) {
	old := firstState(t)
	old = mustApply(t, old, startAs(old, 11))
	raise, err := old.ChangeSettings(withWindow(old, 3*time.Hour), raiseTime)
	mustSay(t, err, "once_window", "first upgrade m1")
	mustRefuse(t, old, raise, "first upgrade m1")

	// Neither a lower window nor the raise in an earlier release's log leaves a new field.
	untimed := Command{UpdateSettings: raise.UpdateSettings}
	lowering, err := old.ChangeSettings(withWindow(old, time.Hour), raiseTime)
	if err != nil || lowering.WindowRaisedAt != 0 {
		t.Errorf("the command that lowers the window is %+v: %v", lowering, err)
	}
	if b := encoded(t, mustApply(t, old, lowering, untimed)); bytes.Contains(b, []byte("raise")) {
		t.Errorf("the state is %s", b)
	}

	upgraded := mustApply(t, old, startAs(old, 12))
	_, err = upgraded.Prepare(untimed)
	mustSay(t, err, "lacks its time")
	raised := mustApply(t, upgraded, raise)
	mustRefuse(t, raised, startAs(raised, 11), "once_window was raised")
}
