package backups

import (
	"math"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// reportEvery is how often the member running a backup sends a report, which renews its claim.
	reportEvery = 5 * time.Second
	// Another member may take over a backup run if its current holder has not reported progress for
	// lapseAfter, or for lapseAfterIfDown if gossip considers the holder down.
	lapseAfter       = 30 * time.Second
	lapseAfterIfDown = reportEvery + 2*time.Second
	// yieldStep is the unit of the delay that a member adds after its own backup failed, to let other
	// members try first. It is longer than their polling interval, stepEvery.
	yieldStep = 2 * stepEvery
	// resumeWithinMax lets an interrupted backup be resumed at any age. A large backup may take days,
	// and the next backup adds the changes made in the meantime.
	resumeWithinMax time.Duration = math.MaxInt64
)

// clockTimes is a point in time, read from both the monotonic clock and the wall clock.
type clockTimes struct {
	// uptime is monotonic. wall is the time of day, which may jump.
	uptime time.Duration
	wall   time.Time
}

// schedule decides when this member should claim the next backup run. It does no I/O. Call observe
// before the other methods.
type schedule struct {
	clusterState *state.State
	now          clockTimes
	hasObserved  bool

	// changedAt is the uptime at which the member saw the latest change of clusterState.Backups.
	changedAt time.Duration
	// learnedAt is the uptime at which the member learned of the latest successful backup, or of the
	// first attempt if none has succeeded. isInherited is true if the member found that backup or
	// attempt already in the cluster state when it started.
	learnedAt   time.Duration
	isInherited bool
	// failedRun is the number of this member's latest run if that run failed, and 0 otherwise.
	failedRun uint64
}

// observe updates the schedule with the current cluster state and time.
func (s *schedule) observe(clusterState *state.State, now clockTimes) {
	if !s.hasObserved {
		s.hasObserved = true
		s.isInherited = true
		s.learnedAt = now.uptime
		s.changedAt = now.uptime
	} else {
		was, is := s.clusterState.Backups, clusterState.Backups
		isFirstRun := was.Run == 0 && is.Run > 0
		if is.Last.Run != was.Last.Run || isFirstRun {
			s.isInherited = false
			s.learnedAt = now.uptime
		}
		if is.Run != was.Run || is.Reports != was.Reports || is.Asked != was.Asked {
			s.changedAt = now.uptime
		}
	}
	s.clusterState = clusterState
	s.now = now
}

// age returns how long ago the last backup began. If there is no backup yet, it returns the time
// since the first attempt.
func (s *schedule) age() time.Duration {
	b := s.clusterState.Backups
	byUptime, since := s.now.uptime-s.learnedAt, b.FirstClaimed
	if b.Run == 0 {
		return byUptime
	}
	if b.Last.Run > 0 {
		byUptime += max(0, b.Last.Ended.Sub(b.Last.Started))
		since = b.Last.Started
	}
	byWall := s.now.wall.Sub(since)
	if s.isInherited {
		byWall = byWall.Abs()
	}
	return max(byUptime, byWall)
}

// isDue reports whether the member should claim a backup run. The member must not hold a claim
// already.
func (s *schedule) isDue(isRunnerUp bool) bool {
	b, every := s.clusterState.Backups, s.clusterState.Settings.BackupEvery
	quiet, yield := s.now.uptime-s.changedAt, s.yield()
	switch {
	case !b.Runner.IsZero():
		if quiet >= lapseAfter+yield {
			return true
		}
		return !isRunnerUp && quiet >= lapseAfterIfDown+yield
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

// yield returns the extra delay before this member claims a run, if its own last run failed. The
// delay shrinks with each later run, so the members take turns if all of them keep failing.
func (s *schedule) yield() time.Duration {
	// This subtraction wraps around if "ringctl recover" has rolled the run number back. The result is
	// then huge, so there is no delay.
	runsSince := s.clusterState.Backups.Run - s.failedRun
	members := uint64(len(s.clusterState.Members))
	if s.failedRun == 0 || runsSince >= members {
		return 0
	}
	return time.Duration(members-runsSince) * yieldStep
}

// resumeWithin returns the maximum age of an unfinished backup that the newly claimed run may
// resume. 0 makes the run start from scratch.
func resumeWithin(b state.Backups, now time.Time) time.Duration {
	switch {
	case b.Failures == 0:
		return 0
	case b.Asked > b.Last.Run: // an operator asked for this backup, so don't resume one from before the request
		return max(0, now.Sub(b.Begun))
	}
	return resumeWithinMax
}
