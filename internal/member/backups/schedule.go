package backups

import (
	"math"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// reportEvery is how often a runner reports, even if it has nothing new to say.
	reportEvery = 5 * time.Second
	// A claim may be taken after lapseAfter without a report, or after lapseAfterIfDown if gossip has lost the runner.
	lapseAfter       = 30 * time.Second
	lapseAfterIfDown = reportEvery + 2*time.Second
	// yieldStep is by how much one member lets another go first. It is more than the time between two decisions.
	yieldStep = 2 * stepEvery
	// resumeWithinMax is no limit: a large backup may take days, and the next one adds what has changed meanwhile.
	resumeWithinMax time.Duration = math.MaxInt64
)

// moment is a time by a member's two clocks.
type moment struct {
	// uptime never jumps. wall is the time of day, and may.
	uptime time.Duration
	wall   time.Time
}

// schedule decides when one member claims a run. It does no I/O. Call observe before the other methods.
type schedule struct {
	agreed      *state.State
	now         moment
	hasObserved bool

	// changedAt is the uptime at which the member saw the latest change of agreed.Backups.
	changedAt time.Duration
	// learnedAt is the uptime at which it learned of the last backup, or else of the first run. isInherited says that this
	// was at its start.
	learnedAt   time.Duration
	isInherited bool
	// failedRun is the member's own latest run if that has failed, and otherwise 0.
	failedRun uint64
}

// observe takes the member's present state.
func (s *schedule) observe(agreed *state.State, now moment) {
	if !s.hasObserved {
		s.hasObserved, s.isInherited, s.learnedAt, s.changedAt = true, true, now.uptime, now.uptime
	} else {
		was, is := s.agreed.Backups, agreed.Backups
		if is.Last.Run != was.Last.Run || was.Run == 0 && is.Run > 0 {
			s.isInherited, s.learnedAt = false, now.uptime
		}
		if is.Run != was.Run || is.Reports != was.Reports || is.Asked != was.Asked {
			s.changedAt = now.uptime
		}
	}
	s.agreed, s.now = agreed, now
}

// age returns how long ago the last backup began. Without one, it returns how long the cluster has been trying.
func (s *schedule) age() time.Duration {
	b := s.agreed.Backups
	byUptime, since := s.now.uptime-s.learnedAt, b.FirstClaimed
	if b.Run == 0 {
		return byUptime
	}
	if b.Last.Run > 0 {
		byUptime, since = byUptime+max(0, b.Last.Ended.Sub(b.Last.Started)), b.Last.Started
	}
	byWall := s.now.wall.Sub(since)
	if s.isInherited {
		byWall = byWall.Abs()
	}
	return max(byUptime, byWall)
}

// isDue reports whether the member should claim a run. It is for a member that has no claim.
func (s *schedule) isDue(isRunnerUp bool) bool {
	b, every := s.agreed.Backups, s.agreed.Settings.BackupEvery
	quiet, yield := s.now.uptime-s.changedAt, s.yield()
	switch {
	case !b.Runner.IsZero():
		return quiet >= lapseAfter+yield || !isRunnerUp && quiet >= lapseAfterIfDown+yield
	case b.Asked > b.Run:
		return quiet >= yield
	case every == 0:
		return false
	case b.Failures > 0:
		pause := clock.Backoff{Min: time.Second, Max: min(max(every/12, time.Second), 5*time.Minute)}
		return quiet >= pause.Doubled(b.Failures-1)+yield
	case b.Last.Run == 0:
		return true
	}
	return s.age()-yield >= every && (s.isInherited || s.now.uptime-s.learnedAt >= every/10)
}

// yield returns how much longer than others the member waits, because its own run has failed. The wait shrinks with each run
// since, so the members take turns while all of them fail.
func (s *schedule) yield() time.Duration {
	runsSince := s.agreed.Backups.Run - s.failedRun // huge if a recovery has forgotten runs
	members := uint64(len(s.agreed.Members))
	if s.failedRun == 0 || runsSince >= members {
		return 0
	}
	return time.Duration(members-runsSince) * yieldStep
}

// resumeWithin returns vault.Job.ResumeWithin for the run that was just claimed.
func resumeWithin(b state.Backups, now time.Time) time.Duration {
	switch {
	case b.Failures == 0:
		return 0
	case b.Asked > b.Last.Run: // whoever has asked expects a backup that began after that
		return max(0, now.Sub(b.Begun))
	}
	return resumeWithinMax
}
