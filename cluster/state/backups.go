package state

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// CapabilityBackups says that a member knows State.Backups, its commands, and the settings of backups.
const CapabilityBackups = capabilityWire8

// CapabilityBackupChecks says that a member knows Backups.Token, Problem and Accepted, and the name and place of a Backup.
const CapabilityBackupChecks = capabilityWire9

// CapabilityBackupPieces says that a member writes the pieces of its partitions when a runner calls it, and reads such backups.
const CapabilityBackupPieces = capabilityWire9

const (
	// BackupErrorBytesMax bounds the errors and other texts in Backups.
	BackupErrorBytesMax = 600
	// backupEveryMin is the lowest Settings.BackupEvery. Members check once a second whether a backup is due.
	backupEveryMin = time.Second
)

// Backups describes the backups that the cluster makes itself. A run is one attempt at a backup, and its runner is the
// member that has claimed it. No rule here compares times: package internal/member/backups decides when to claim.
type Backups struct {
	// Run is the number of the latest run, counted from 1.
	Run uint64 `json:"run,omitempty"`
	// Runner has claimed that run. It is zero once the run has ended.
	Runner ring.MemberID `json:"runner,omitzero"`
	// Reports counts the runner's reports, which show that it is still at work.
	Reports uint64 `json:"reports,omitempty"`
	// Asked is the number of the first run that begins after the latest AskBackup.
	Asked uint64 `json:"asked,omitempty"`
	// FirstClaimed is when run 1 was claimed. Begun is when the first run after Last was, or else the run Asked.
	FirstClaimed time.Time `json:"first_claimed,omitzero"`
	Begun        time.Time `json:"begun,omitzero"`
	// Last is the last backup that was read back. PruneError says why old backups were not removed after it.
	Last       Backup `json:"last,omitzero"`
	PruneError string `json:"prune_error,omitempty"`
	// Failures counts the runs that have failed since Last, and Error says why the latest of them did.
	Failures int    `json:"failures,omitempty"`
	Error    string `json:"error,omitempty"`
	// Token is a random text that the first run after Last has drawn. All runs until the next backup put it into their manifests,
	// which tells them from those of a copy of the cluster. A run without a token checks nothing.
	Token string `json:"token,omitempty"`
	// Problem is the latest thing that a run has found wrong with the stored backups. While it is set, none is removed.
	Problem string `json:"problem,omitempty"`
	// Accepted is the number of the run that takes the place as it is. Only the backup of that run clears Problem.
	Accepted uint64 `json:"accepted,omitempty"`
}

// usesChecks reports whether only members with CapabilityBackupChecks can read b.
func (b Backups) usesChecks() bool {
	return b.Token != "" || b.Problem != "" || b.Accepted != 0 || b.Last.Name != "" || b.Last.Place != ""
}

// checkBackupsReadable returns an error if some member could not read s.Backups.
func (s *State) checkBackupsReadable() error {
	if !s.Backups.usesChecks() {
		return nil
	}
	return s.checkAllHave(CapabilityBackupChecks, "that does not check its backups")
}

// Backup is a backup that was read back. Its times are by the runner's clock.
type Backup struct {
	// Run has completed the backup. Number is the one that "ringctl backup list" shows.
	Run     uint64    `json:"run"`
	Number  int       `json:"number"`
	Kind    string    `json:"kind"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended"`
	Bytes   int64     `json:"bytes"`
	// Name is that of the manifest, and Place is where the runner has stored it. Both are empty if the run had no token.
	Name  string `json:"name,omitempty"`
	Place string `json:"place,omitempty"`
}

// IsRunBy reports whether a member holds the claim on a run.
func (b Backups) IsRunBy(run uint64, id ring.MemberID) bool {
	return b.Run == run && b.Runner == id && !id.IsZero()
}

// CheckBackups returns an error of KindPrecondition if a member could not read the commands about backups. Call it before
// one is proposed: such a member exits when it finds it in the log.
func (s *State) CheckBackups() error {
	return s.checkAllHave(CapabilityBackups, "without scheduled backups")
}

// CheckBackupSettings is CheckBackups for new settings. All members can read those whose backup settings are the defaults.
func (s *State) CheckBackupSettings(to Settings) error {
	if !to.changesBackups() {
		return nil
	}
	return s.CheckBackups()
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
		return replica.Invalid("backup_keep", "is %v: use 0 for ever, or more", s.BackupKeep)
	}
	return nil
}

// ClaimBackup begins the next run. It takes the claim from the runner of the latest one, if that has not ended.
type ClaimBackup struct {
	ID ring.MemberID `json:"id"`
	At time.Time     `json:"at"`
	// Run and Reports are those of the state in which the member has decided. If they have changed, the claim is refused.
	Run     uint64 `json:"run"`
	Reports uint64 `json:"reports"`
	// Token becomes Backups.Token, unless that is set.
	Token string `json:"token,omitempty"`
}

func (s *State) claimBackup(c ClaimBackup) error {
	if err := cmp.Or(s.CheckBackups(), s.CheckNotOut(c.ID)); err != nil {
		return err
	}
	b := &s.Backups
	if _, ok := s.Members[c.ID]; !ok {
		return replica.Errorf(replica.KindNotFound, "member %v is not in this cluster", c.ID)
	}
	if c.Run != b.Run || c.Reports != b.Reports {
		return replica.Errorf(replica.KindAborted, "another member has worked on a backup meanwhile")
	}
	if !b.Runner.IsZero() {
		b.end(fmt.Sprintf("member %s stopped answering during its run", s.NameOf(b.Runner)))
	}
	b.Run, b.Runner, b.Reports = b.Run+1, c.ID, 0
	if b.Run == 1 {
		b.FirstClaimed = c.At
	}
	if b.Failures == 0 || b.Run == b.Asked {
		b.Begun = c.At
	}
	b.Token = cmp.Or(b.Token, c.Token)
	return s.checkBackupsReadable()
}

// ReportBackup tells how far a run is. It is refused unless the member holds the claim.
type ReportBackup struct {
	ID  ring.MemberID `json:"id"`
	Run uint64        `json:"run"`
	// Made is set once the backup is read back. The run then goes on to remove old backups.
	Made Backup `json:"made,omitzero"`
	// Problem is what the run has found wrong with the stored backups, if anything.
	Problem string `json:"problem,omitempty"`
	// HasEnded gives up the claim. Error then says what has failed, if anything.
	HasEnded bool   `json:"has_ended,omitempty"`
	Error    string `json:"error,omitempty"`
}

func (s *State) reportBackup(c ReportBackup) error {
	b := &s.Backups
	switch {
	case !b.IsRunBy(c.Run, c.ID):
		return replica.Errorf(replica.KindPrecondition, "member %s has no claim on run %d of the backups", s.NameOf(c.ID), c.Run)
	case len(c.Error) > BackupErrorBytesMax:
		return replica.Invalid("error", "has %d bytes: use at most %d", len(c.Error), BackupErrorBytesMax)
	case len(c.Problem) > BackupErrorBytesMax:
		return replica.Invalid("problem", "has %d bytes: use at most %d", len(c.Problem), BackupErrorBytesMax)
	}
	b.Reports++
	if c.Made.Run == c.Run {
		b.Last, b.Failures, b.Error = c.Made, 0, ""
		b.Token = ""
		if b.Accepted == c.Run {
			b.Problem = ""
		}
	}
	b.Problem = cmp.Or(c.Problem, b.Problem)
	if c.HasEnded {
		b.end(c.Error)
	}
	return s.checkBackupsReadable()
}

// end ends the latest run. The run has failed unless it has made a backup.
func (b *Backups) end(problem string) {
	b.Runner = ring.MemberID{}
	if b.Last.Run == b.Run {
		b.PruneError = problem
	} else {
		b.Failures, b.Error = b.Failures+1, problem
	}
}

// AskBackup asks for a run, whatever the schedule says. It is refused unless Run is the next one.
type AskBackup struct {
	Run uint64 `json:"run"`
	// Accept makes Run the one in Backups.Accepted.
	Accept bool `json:"accept,omitempty"`
}

func (s *State) askBackup(c AskBackup) error {
	if c.Run != s.Backups.Run+1 {
		return replica.Errorf(replica.KindAborted, "another run has begun meanwhile")
	}
	s.Backups.Asked = c.Run
	if c.Accept {
		s.Backups.Accepted = c.Run
	}
	return cmp.Or(s.CheckBackups(), s.checkBackupsReadable())
}
