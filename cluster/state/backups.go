package state

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// BackupErrorBytesMax bounds the errors and other texts in Backups.
	BackupErrorBytesMax = 600
	// backupEveryMin is the lowest Settings.BackupEvery. Members check once a second whether a backup is due.
	backupEveryMin = time.Second
)

// Backups is the state of the cluster's scheduled backups. A run is one attempt at a backup, and
// its runner is the member that has claimed it. This package never compares the times: package
// internal/member/backups decides when a run is due.
type Backups struct {
	// Run is the number of the latest backup run, starting at 1.
	Run uint64 `json:"run,omitempty"`
	// Runner is the member that claimed the latest backup run. It is zero once the run has ended.
	Runner ring.MemberID `json:"runner,omitzero"`
	// Reports counts the progress reports of the member that runs the backup. They show that it is
	// still working.
	Reports uint64 `json:"reports,omitempty"`
	// Asked is the number of the latest backup run that was requested outside the schedule.
	Asked uint64 `json:"asked,omitempty"`
	// FirstClaimed is when the cluster's first backup run started. Begun is when the latest backup was
	// first attempted: a retry after a failure does not change it, unless AskBackup requested the
	// retry.
	FirstClaimed time.Time `json:"first_claimed,omitzero"`
	Begun        time.Time `json:"begun,omitzero"`
	// Last is the latest backup that was verified by reading it back. PruneError says why removing old
	// backups failed afterwards.
	Last       Backup `json:"last,omitzero"`
	PruneError string `json:"prune_error,omitempty"`
	// Failures counts the runs that have failed since the last completed backup. The field Error
	// describes the latest failure.
	Failures int    `json:"failures,omitempty"`
	Error    string `json:"error,omitempty"`
	// Token is a random string that runs write into backup manifests, to tell this cluster's manifests
	// from those of a clone. It stays the same across retries, and is cleared when a backup completes.
	// A run without a token does not check the stored backups.
	Token string `json:"token,omitempty"`
	// Problem is the latest defect that a run has found in the stored backups. While it is set, no
	// backup is removed.
	Problem string `json:"problem,omitempty"`
	// Accepted is the number of the run that an operator requested with --accept, to acknowledge
	// backups that are missing, corrupt, or written by a clone. The field Problem is cleared only when
	// that run completes a backup.
	Accepted uint64 `json:"accepted,omitempty"`
}

// Backup describes a backup that was verified by reading it back. Its times are from the clock of
// the member that ran the backup.
type Backup struct {
	// Run is the run that completed the backup. Number is the backup's number in "ringctl backup list".
	Run     uint64    `json:"run"`
	Number  int       `json:"number"`
	Kind    string    `json:"kind"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended"`
	Bytes   int64     `json:"bytes"`
	// Name is the name of the backup's manifest, and the field Place is where it was stored. Both are
	// empty if the backup was made without Backups.Token.
	Name  string `json:"name,omitempty"`
	Place string `json:"place,omitempty"`
}

// IsRunBy reports whether the given member holds the claim on the given backup run.
func (b Backups) IsRunBy(run uint64, id ring.MemberID) bool {
	return b.Run == run && b.Runner == id && !id.IsZero()
}

func (s Settings) changesBackups() bool {
	d := DefaultSettings()
	return s.BackupEvery != d.BackupEvery || s.BackupFullEvery != d.BackupFullEvery || s.BackupKeep != d.BackupKeep
}

func (s Settings) validateBackups() error {
	switch {
	case s.BackupEvery != 0 && s.BackupEvery < backupEveryMin:
		return replica.Invalid("backup_every", "is %v: use 0 for never, or %v or more", s.BackupEvery, backupEveryMin)
	case s.BackupFullEvery < 0:
		return replica.Invalid("backup_full_every", "is %v: use 0 or more", s.BackupFullEvery)
	case s.BackupKeep < 0:
		return replica.Invalid("backup_keep", "is %v: use a positive duration, or 0 to keep backups forever", s.BackupKeep)
	}
	return nil
}

// ClaimBackup starts the next backup run. If the latest run has not ended, the member running it
// loses its claim.
type ClaimBackup struct {
	ID ring.MemberID `json:"id"`
	At time.Time     `json:"at"`
	// The fields Run and Reports are copied from the State.Backups that the claiming member saw. If
	// either has changed since, the claim is refused.
	Run     uint64 `json:"run"`
	Reports uint64 `json:"reports"`
	// Token is a random string that distinguishes this cluster's backups from a clone's. It is stored
	// in Backups.Token if that field is empty.
	Token string `json:"token,omitempty"`
}

func (s *State) claimBackup(c ClaimBackup) error {
	if err := s.CheckNotOut(c.ID); err != nil {
		return err
	}
	b := &s.Backups
	if _, ok := s.Members[c.ID]; !ok {
		return replica.Errorf(replica.KindNotFound, "member %v is not in this cluster", c.ID)
	}
	if c.Run != b.Run || c.Reports != b.Reports {
		return replica.Errorf(replica.KindAborted,
			"claiming a backup run: another member has started or continued one meanwhile")
	}
	if !b.Runner.IsZero() {
		b.end(fmt.Sprintf("member %s stopped answering during its run", s.NameOf(b.Runner)))
	}
	b.Run++
	b.Runner = c.ID
	b.Reports = 0
	if b.Run == 1 {
		b.FirstClaimed = c.At
	}
	if b.Failures == 0 || b.Run == b.Asked {
		b.Begun = c.At
	}
	b.Token = cmp.Or(b.Token, c.Token)
	return nil
}

// ReportBackup reports the progress of a backup run. It is refused unless the member holds the claim.
type ReportBackup struct {
	ID  ring.MemberID `json:"id"`
	Run uint64        `json:"run"`
	// Made describes the new backup, once it has been verified by reading it back. The run then goes on
	// to remove old backups.
	Made Backup `json:"made,omitzero"`
	// Problem is what the run has found wrong with the stored backups, if anything.
	Problem string `json:"problem,omitempty"`
	// HasEnded is true in the last report of a backup run, which releases the claim. The field Error
	// then describes the failure, if any.
	HasEnded bool   `json:"has_ended,omitempty"`
	Error    string `json:"error,omitempty"`
}

func (s *State) reportBackup(c ReportBackup) error {
	b := &s.Backups
	switch {
	case !b.IsRunBy(c.Run, c.ID):
		return replica.Errorf(replica.KindPrecondition, "member %s has no claim on run %d of the backups",
			s.NameOf(c.ID), c.Run)
	case len(c.Error) > BackupErrorBytesMax:
		return replica.Invalid("error", "has %d bytes: use at most %d", len(c.Error), BackupErrorBytesMax)
	case len(c.Problem) > BackupErrorBytesMax:
		return replica.Invalid("problem", "has %d bytes: use at most %d", len(c.Problem), BackupErrorBytesMax)
	}
	b.Reports++
	if c.Made.Run == c.Run {
		b.Last = c.Made
		b.Failures = 0
		b.Error = ""
		b.Token = ""
		if b.Accepted == c.Run {
			b.Problem = ""
		}
	}
	b.Problem = cmp.Or(c.Problem, b.Problem)
	if c.HasEnded {
		b.end(c.Error)
	}
	return nil
}

// end ends the latest run. The run has failed unless it has made a backup.
func (b *Backups) end(problem string) {
	b.Runner = ring.MemberID{}
	if b.Last.Run == b.Run {
		b.PruneError = problem
	} else {
		b.Failures++
		b.Error = problem
	}
}

// AskBackup requests a backup outside the schedule. It is refused unless the field Run is the
// number of the next backup run.
type AskBackup struct {
	Run uint64 `json:"run"`
	// Accept tells the requested run to accept the backup destination as it is; see Backups.Accepted.
	Accept bool `json:"accept,omitempty"`
}

func (s *State) askBackup(c AskBackup) error {
	if c.Run != s.Backups.Run+1 {
		return replica.Errorf(replica.KindAborted, "requesting a backup: another run has begun meanwhile")
	}
	s.Backups.Asked = c.Run
	if c.Accept {
		s.Backups.Accepted = c.Run
	}
	return nil
}
