package backups

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/ring"
)

const day = 24 * time.Hour

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// agreedWith returns a state of three members, with the default settings.
func agreedWith(t *testing.T, b state.Backups) *state.State {
	s, err := state.New("c", make([]byte, state.SecretBytes), 1, 8, 1, state.Member{ID: ring.MemberID{1}, Name: "a", GRPC: "a:1", Weight: 1, Role: state.RoleStorage})
	if err != nil {
		t.Fatal(err)
	}
	s.Members[ring.MemberID{2}], s.Members[ring.MemberID{3}], s.Backups = state.Member{}, state.Member{}, b
	return s
}

func TestWhenARunIsDue(t *testing.T) {
	made := func(ago time.Duration) state.Backups {
		return state.Backups{Run: 5, Last: state.Backup{Run: 5, Started: noon.Add(-ago), Ended: noon.Add(-ago + time.Minute)}}
	}
	failed := func(n int) state.Backups { return state.Backups{Run: 5, Failures: n} }
	running := state.Backups{Run: 5, Runner: ring.MemberID{2}}
	const never = 2 * time.Hour
	for _, c := range []struct {
		name string
		// The member learns of backups at noon, or finds it at its start. Its clock jumps a second later.
		backups                      state.Backups
		atStart, isOff, isRunnerDown bool
		failedRun                    uint64
		jump, want                   time.Duration
	}{
		{name: "the first", atStart: true},
		{name: "an interval after the start of the last", backups: made(time.Minute), want: 59 * time.Minute},
		{name: "a restart keeps the schedule", backups: made(40 * time.Minute), atStart: true, want: 20 * time.Minute},
		{name: "missed runs", backups: made(day), atStart: true},
		{name: "no schedule", backups: made(day), atStart: true, isOff: true, want: never},
		{name: "asked for", backups: state.Backups{Run: 5, Asked: 6, Failures: 9}, isOff: true},
		{name: "the clock goes back", backups: made(time.Minute), jump: -day, want: 59 * time.Minute},
		{name: "the clock went back before a restart", backups: made(-day), atStart: true},
		{name: "the clock jumps forward", backups: made(time.Minute), jump: day, want: 6 * time.Minute},
		{name: "the runner's clock is ahead", backups: made(-day), want: 59 * time.Minute},
		{name: "after a failure", backups: failed(1), want: time.Second},
		{name: "after four failures", backups: failed(4), want: 8 * time.Second},
		{name: "after many failures", backups: failed(1000), want: 5 * time.Minute},
		{name: "after its own failure", backups: failed(1), failedRun: 5, want: 7 * time.Second},
		{name: "after an earlier own failure", backups: failed(1), failedRun: 4, want: 5 * time.Second},
		{name: "a silent runner", backups: running, jump: day, want: lapseAfter},
		{name: "a runner that is down", backups: running, isRunnerDown: true, want: lapseAfterIfDown},
	} {
		s, clusterState := schedule{failedRun: c.failedRun}, agreedWith(t, c.backups)
		if c.isOff {
			clusterState.Settings.BackupEvery = 0
		}
		if !c.atStart {
			s.observe(agreedWith(t, state.Backups{}), clockTimes{-day, noon.Add(-day)})
		}
		s.observe(clusterState, clockTimes{0, noon})
		for s.now.uptime < never && !s.isDue(!c.isRunnerDown) {
			next := s.now.uptime + time.Second
			s.observe(clusterState, clockTimes{next, noon.Add(next + c.jump)})
		}
		if s.now.uptime != c.want {
			t.Errorf("%s: due after %v, want %v", c.name, s.now.uptime, c.want)
		}
	}
}

func TestReportsKeepAClaim(t *testing.T) {
	var s schedule
	for i := range 20 {
		at := time.Duration(i) * reportEvery
		s.observe(agreedWith(t, state.Backups{Run: 1, Runner: ring.MemberID{2}, Reports: uint64(i)}), clockTimes{at, noon.Add(at)})
		if s.isDue(false) {
			t.Fatalf("the claim is taken after %v", at)
		}
	}
}

func TestAWrongClockAtTheStoreDoesNotCount(t *testing.T) {
	now := noon.Add(time.Minute)
	got := backupOf(&vault.Manifest{Started: noon.Add(-day), Ended: noon.Add(day)}, state.Backups{Run: 1, Begun: noon}, now)
	if !got.Started.Equal(noon) || !got.Ended.Equal(now) {
		t.Errorf("the backup is from %v to %v", got.Started, got.Ended)
	}
}

func TestResumeWithin(t *testing.T) {
	for want, b := range map[time.Duration]state.Backups{
		0:               {Run: 2, Begun: noon},
		resumeWithinMax: {Run: 2, Failures: 1, Begun: noon},
		time.Minute:     {Run: 3, Failures: 2, Asked: 2, Begun: noon},
	} {
		if got := resumeWithin(b, noon.Add(time.Minute)); got != want {
			t.Errorf("%+v resumes within %v, want %v", b, got, want)
		}
	}
}
