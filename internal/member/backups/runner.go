package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

const (
	// stepEvery is how often a member checks whether a backup is due, and checks on the backup that it
	// is running.
	stepEvery = time.Second
	// changeWithin is the timeout for one change of the cluster state.
	changeWithin = 5 * time.Second
	// unrenewedMax is how long a backup keeps running while the member fails to renew its claim (its
	// exclusive right to run the backup). It is short enough for the backup to stop before the claim
	// expires.
	unrenewedMax = lapseAfter - 2*changeWithin
	// stalledMax is how long a run or a task may go without reading anything, or transferring a MiB
	// to or from S3. Time spent waiting for the I/O budget does not count.
	stalledMax = 5 * time.Minute
	// stopWithin is how long a stopping member waits for its cancelled run to return.
	stopWithin = 500 * time.Millisecond
)

var (
	errRestarted = errors.New("the backup run was interrupted")
	errClaimLost = errors.New("another member has taken over the backup run")
	errStalled   = fmt.Errorf("the backup run has made no progress for %v", stalledMax)
)

// Run claims backups when they are due, and makes them through c, until ctx ends.
func (s *Service) Run(ctx context.Context, c *client.Client) {
	if !s.hasVault() {
		return
	}
	go s.config.warnOfUnusableLocation(ctx) // not awaited, because a mount may hang
	var last *backupRun
	clock.Every(ctx, stepEvery, func() {
		if b := s.config.Node.State().Backups; b.Runner == s.config.Self {
			s.release(ctx, b.Run, last)
		} else if last == nil || last.hasReturned() {
			if claimed, ok := s.claim(ctx); ok {
				last = s.start(ctx, c, claimed)
				s.supervise(ctx, last)
			}
		}
	})
	if last != nil {
		select {
		case <-last.returned:
		case <-time.After(stopWithin):
		}
	}
}

// claim claims the next run if it is due, and reports whether the member now holds the claim.
func (s *Service) claim(ctx context.Context) (_ state.Backups, ok bool) {
	// due returns an empty command unless a run is due.
	due := func(*state.State) (state.Command, error) {
		now := s.currentSchedule()
		b := now.clusterState.Backups
		if s.config.Serves() != nil || !now.clusterState.Ring.HasOwners() {
			return state.Command{}, nil
		}
		isRunnerUp := b.Runner.IsZero() || s.config.Node.Alive()[b.Runner]
		if !now.isDue(isRunnerUp) {
			return state.Command{}, nil
		}
		claim := state.ClaimBackup{ID: s.config.Self, At: now.now.wall.UTC(), Run: b.Run, Reports: b.Reports}
		// Apply refuses a token until every member has started with release 0.5 or later. Backups have
		// to go on while such a member is down.
		if now.clusterState.Has(state.CapabilityBackupChecks) {
			claim.Token = rand.Text()
		}
		command := state.Command{ClaimBackup: &claim}
		return command, now.clusterState.CheckOldMembers(command)
	}
	command, err := due(nil)
	if command.ClaimBackup != nil && err == nil {
		ctx, cancel := context.WithTimeout(ctx, changeWithin)
		defer cancel()
		err = s.config.Node.Change(ctx, due) // Change calls due() again, with the leader's cluster state
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.claimError = ""
	if err != nil {
		s.mu.claimError = "no run can begin: " + err.Error()
	}
	b := s.config.Node.State().Backups
	return b, b.Runner == s.config.Self
}

// supervise sends progress reports until the backup run r ends or has to be cancelled. It stores the last
// report in r.final.
func (s *Service) supervise(ctx context.Context, r *backupRun) {
	err := s.follow(ctx, r)
	r.cancel()
	if ctx.Err() != nil {
		return
	}
	r.final = r.report()
	r.final.HasEnded = true
	r.final.Error = s.config.describe(err)
	switch {
	case r.final.Made.Run == 0:
		event.BackupFailed.Report(s.config.Logger, "error", err)
	case err != nil:
		event.BackupsNotRemoved.Report(s.config.Logger, "error", err)
	}
	s.release(ctx, r.claimed.Run, r)
}

// follow renews the member's claim on the backup run r while r is in progress. It returns the run's
// result, or the reason why the run must be cancelled.
func (s *Service) follow(ctx context.Context, r *backupRun) error {
	var sent state.ReportBackup
	for sentAt := clock.Now(); ; {
		select {
		case <-r.returned:
			return r.err
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(stepEvery):
		}
		switch report := r.report(); {
		case !s.config.Node.State().Backups.IsRunBy(r.claimed.Run, s.config.Self):
			return errClaimLost
		case r.stalledFor() > stalledMax:
			return errStalled
		case report.Made.Run != sent.Made.Run || time.Since(sentAt) >= reportEvery:
			if err := s.config.send(ctx, report); err == nil {
				sent, sentAt = report, clock.Now()
			} else if state.IsRefusal(err) {
				return errClaimLost
			} else if time.Since(sentAt) > unrenewedMax {
				return fmt.Errorf("renewing the claim on the backup run: %w", err)
			}
		}
	}
}

// release gives up the member's claim on the numbered backup run, which must not be in progress. If
// it fails, Run retries it.
//
// Normally, last is that run, and release sends its final report. If the member has restarted, or
// never learned that its claim was granted, release reports the run as interrupted instead.
func (s *Service) release(ctx context.Context, number uint64, last *backupRun) {
	report := state.ReportBackup{ID: s.config.Self, Run: number, HasEnded: true, Error: s.config.describe(errRestarted)}
	if last != nil && last.claimed.Run == number {
		report = last.final
	}
	s.mu.Lock()
	s.mu.schedule.failedRun = 0
	if report.Made.Run == 0 {
		s.mu.schedule.failedRun = number
	}
	s.mu.Unlock()
	_ = s.config.send(ctx, report)
}

func (c Config) send(ctx context.Context, report state.ReportBackup) error {
	ctx, cancel := context.WithTimeout(ctx, changeWithin)
	defer cancel()
	return c.Node.Apply(ctx, state.Command{ReportBackup: &report})
}

// describe formats an error for the cluster state, prefixed with this member's name.
func (c Config) describe(err error) string {
	if err == nil {
		return ""
	}
	return shorten(fmt.Sprintf("member %s: %v", c.Node.State().NameOf(c.Self), err))
}

// shorten truncates text to the length that the cluster state allows.
func shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), state.BackupErrorBytesMax)], "?")
}
