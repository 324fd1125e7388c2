package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// checkLog returns an error if the disk has lost entries of the log. The log must have every entry
// after the newest readable snapshot, including all entries that a newer, corrupt snapshot covers.
// If the last argument is true, the log is known to have had entries, so an empty log is an error, too.
func checkLog(store raft.LogStore, s snapshotStore, had bool) error {
	whole, err := s.List()
	if err != nil {
		return err
	}
	var from uint64
	if len(whole) > 0 {
		from = whole[0].Index
	}
	last, err := store.LastIndex()
	if err != nil {
		return err
	}
	var entry raft.Log
	for i := from + 1; i <= last; i++ {
		if err := store.GetLog(i, &entry); err != nil {
			return fmt.Errorf("reading entry %d of the raft log, which should have entries %d to %d: %w", i, from+1, last, err)
		}
	}
	all, err := s.finished()
	if err != nil {
		return err
	}
	if had && last == 0 && len(all) == 0 {
		return errors.New("the raft log is empty, but this member has written to it before")
	}
	for _, f := range all {
		if f.index <= from {
			continue
		}
		// The log can stand in for the corrupt snapshot only if it has the snapshot's last entry.
		// An entry of another term at that index was never committed: the snapshot came from a
		// leader and replaced it.
		if err := store.GetLog(f.index, &entry); err != nil || entry.Term != f.term {
			return fmt.Errorf("the snapshot %s is damaged, and the log lacks the entries that it covered", f.path)
		}
	}
	return nil
}

// dropIfDamaged drops the log if it is corrupt or lacks entries.
func (l *raftLog) dropIfDamaged(cs *consensus, s snapshotStore) error {
	// Each start of a member is recorded through raft. So if this member has a recorded start, the
	// cluster's original raft log (whose name is "") must not be empty.
	err := checkLog(l.store, s, l.name == "" && cs.config.Dir.starts().Count > 0)
	if err == nil {
		return nil
	}
	event.RaftLogDamaged.Report(cs.log,
		"log", filepath.Dir(s.dir), "error", err)
	return dropLog(l.store, l.terms, s)
}

// dropLog removes the remains of a corrupt log. The leader then sends the whole log, as it does to
// a new member. This member does not vote until it has regained every entry that it may have
// acknowledged. Otherwise it could help to elect a leader that lacks such an entry.
func dropLog(store raft.LogStore, t *raftStableStore, s snapshotStore) error {
	if err := t.abstain(true); err != nil { // first, so that the member won't vote even after a crash below
		return err
	}
	first, err := store.FirstIndex()
	if err != nil {
		return err
	}
	last, err := store.LastIndex()
	if err != nil {
		return err
	}
	if err := store.DeleteRange(first, last); err != nil {
		return err
	}
	all, err := s.finished()
	if err != nil {
		return err
	}
	errs := make([]error, len(all))
	for i, f := range all {
		errs[i] = os.RemoveAll(f.path)
	}
	return errors.Join(errs...)
}

// LogLost reports whether this member has lost its raft log and has not yet caught up from the
// leader.
func (n *Node) LogLost() bool {
	l := n.consensus.raft.Load()
	return l != nil && !l.terms.mayVote()
}

// regainVote lets a member that lost its raft log vote again once it has caught up. It has caught
// up when it applies the entry that records its current start, because that entry follows every
// entry that the member acknowledged earlier.
func (cs *consensus) regainVote(l *raftLog) {
	if !cs.waitStarted(cs.ctx) {
		return
	}
	started := cs.State()
	for started.Log() == l.name {
		if s := cs.logged.Load(); s != nil && s.Log() == l.name && s.Version >= started.Version {
			if err := l.terms.abstain(false); err != nil {
				event.VoteNotRegained.Report(cs.log, "error", err)
			} else {
				event.VoteRegained.Report(cs.log)
				return
			}
		}
		if !clock.Sleep(cs.ctx, updateServersEvery) {
			return
		}
	}
}
