package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/internal/liblog"
	"github.com/ringd/ringd/internal/base/durable"
	"github.com/ringd/ringd/internal/base/event"
)

// damagedDir, in the directory of a raft log, keeps the files that were discarded last.
const damagedDir = "damaged"

// logStorage is the directory of one raft log, with its logFile and its snapshots.
type logStorage struct {
	Disk
	name      string // see state.State.Log
	dir       string
	snapshots snapshotStore
}

// newLogStorage creates the directory of the named log, unless it exists.
func newLogStorage(disk Disk, name string) (*logStorage, error) {
	dir := disk.Dir.Path(datadir.LogDir(name))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the log directory: %w", err)
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, liblog.ForRaft(disk.Logger))
	if err != nil {
		return nil, err
	}
	return &logStorage{disk, name, dir, snapshotStore{files, filepath.Join(dir, snapshotsDir)}}, nil
}

func (s *logStorage) filePath() string { return filepath.Join(s.dir, logFileName) }

// noted returns the summary of this log in the member's progress. It is zero if there is none.
func (s *logStorage) noted() datadir.LogSummary {
	if noted := s.Progress.Get().Log; noted.Name == s.name {
		return noted
	}
	return datadir.LogSummary{}
}

// open opens the log's file for raft. It first replaces a damaged log by an empty one.
func (s *logStorage) open() (*logFile, error) {
	damage, err := s.findDamage()
	switch {
	case err != nil:
		return nil, fmt.Errorf("the log's file can't be opened: %w; if that lasts, remove %s and start again: the member then copies the log from the others",
			err, s.filePath())
	case errors.Is(damage, errLogRolledBack):
		event.DiskRolledBack.Report(s.Logger, "raft_log", true)
		err = s.discard()
	case damage != nil:
		event.RaftLogDamaged.Report(s.Logger, "log", s.dir, "error", damage)
		err = s.discard()
	case datadir.IsMissing(s.filePath()):
		err = createLogFile(s.filePath(), nil)
	}
	// Bbolt syncs its file, but not the directory that contains the file.
	if err := errors.Join(err, durable.SyncDir(s.dir), durable.SyncDir(s.Dir.Root())); err != nil {
		return nil, err
	}
	f, err := openLogFile(s.filePath(), false)
	if err != nil {
		return nil, err
	}
	f.crashed = func(err error) { s.Failed(fmt.Errorf("%w: start the member again, and it checks the file", err)) }
	f.written = func(summary datadir.LogSummary) {
		summary.Name = s.name
		s.Progress.Advance(func(p *datadir.Progress) { p.Log = summary })
		s.Written(summary)
	}
	if err := errors.Join(s.announce(f), f.addChecksums(), s.snapshots.addChecksums(s.Logger)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// announce publishes the position of a log that was just opened.
func (s *logStorage) announce(f *logFile) error {
	current, err := f.summary()
	if err != nil {
		return err
	}
	current.Name = s.name
	found := current
	found.Transaction-- // opening the file has committed one
	if err := s.Opened(found); err != nil {
		return err
	}
	s.Written(current)
	return nil
}

var errLogRolledBack = errors.New("another member has seen later writes of this log")

// checkNotRolledBack returns errLogRolledBack if a witness has seen the log further on than f.
func (s *logStorage) checkNotRolledBack(f *logFile) error {
	has, err := f.summary()
	if err == nil && has.IsBefore(s.Seen(s.name)) {
		return errLogRolledBack
	}
	return err
}

// findDamage says why raft must not use the log, or returns nil if the log is intact or new. It
// changes no file. err is set if the log's file can't be read, which may be temporary.
func (s *logStorage) findDamage() (damage, err error) {
	// Each start of a member is recorded through raft. So if this member has a recorded start, the
	// cluster's original raft log (whose name is "") must not be empty.
	hadEntries := s.name == "" && s.Dir.Starts().Count > 0
	f, err := openLogFile(s.filePath(), true)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		isNew := !hadEntries && s.noted().Transaction == 0 && datadir.IsMissing(filepath.Join(s.dir, damagedDir))
		if isNew && s.Seen(s.name).Transaction > 0 {
			return errLogRolledBack, nil // The disk is from before the recovery that began this log.
		}
		if isNew {
			return nil, nil
		}
		return err, nil
	case errors.Is(err, datadir.ErrCorrupt):
		return err, nil
	case err != nil:
		return nil, err
	}
	defer f.Close()
	damage = f.checkProgress(s.noted())
	if damage == nil {
		// The log may well be empty if this member has noted that: the leader had not reached it yet.
		isKnownEmpty := s.noted().Transaction > 0 && s.noted().LastIndex == 0
		damage = checkLog(f, s.snapshots, hadEntries && !isKnownEmpty)
	}
	if damage == nil {
		damage = f.checkEntries()
	}
	if damage == nil {
		damage = s.checkNotRolledBack(f)
	}
	if damage != nil {
		return fmt.Errorf("checking %s: %w", f.path, damage), nil
	}
	return nil, nil
}

// discard moves the log's files into damagedDir, and creates an empty log. The leader then sends
// the whole log, as it does to a new member. Two things keep raft safe:
//   - The member abstains until it has regained every entry that it may have acknowledged.
//     Otherwise it could help to elect a leader that lacks such an entry.
//   - It keeps its term, or the later one that a witness has seen. Otherwise it could help a deposed leader to commit.
//
// The log's file goes first and comes back last, so that after a crash the next start repeats the job.
func (s *logStorage) discard() error {
	if err := s.setAside(); err != nil {
		return err
	}
	if err := durable.MakeDir(s.snapshots.dir); err != nil {
		return err
	}
	noted, seen := s.noted(), s.Seen(s.name)
	next := datadir.LogSummary{Name: s.name, Discards: max(noted.Discards, seen.Discards) + 1, Term: max(noted.Term, seen.Term)}
	if err := s.Progress.TakeBack(func(p *datadir.Progress) { p.Log = next }); err != nil {
		return err
	}
	return createLogFile(s.filePath(), map[string]uint64{
		string(keyTerm):     next.Term,
		string(keyDiscards): next.Discards,
		string(keyAbstains): 1,
	})
}

// setAside moves the log's files into damagedDir. The log then counts as damaged.
func (s *logStorage) setAside() error {
	aside := filepath.Join(s.dir, damagedDir)
	if err := durable.MakeDir(aside); err != nil {
		return err
	}
	if err := moveInto(aside, s.filePath()); err != nil {
		return err
	}
	if all, err := s.snapshots.finished(); err == nil && len(all) == 0 {
		return nil // An earlier call may have moved them.
	}
	return moveInto(aside, s.snapshots.dir)
}

// moveInto durably moves a file or a directory into dir, if it exists. It replaces one of the same name.
func moveInto(dir, path string) error {
	if datadir.IsMissing(path) {
		return nil
	}
	target := filepath.Join(dir, filepath.Base(path))
	if err := os.RemoveAll(target); err != nil {
		return err
	}
	if err := os.Rename(path, target); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(dir), durable.SyncDir(filepath.Dir(path)))
}
