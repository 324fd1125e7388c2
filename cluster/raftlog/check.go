package raftlog

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
)

// checkProgress returns an error if the file contradicts the summary that was noted after a write.
// It may be an older copy. Bbolt also goes back by one transaction if its newer meta page is corrupt.
func (f *logFile) checkProgress(noted datadir.LogSummary) error {
	has, err := f.summary()
	has.Name = noted.Name
	switch {
	case err != nil:
		return err
	case has.Discards < noted.Discards:
		return errors.New("it is a copy of a file that this member has discarded")
	case has.Transaction < noted.Transaction:
		return fmt.Errorf("it ends with transaction %d, but this member has written %d", has.Transaction, noted.Transaction)
	case has.Transaction == noted.Transaction && has != noted:
		return errors.New("its term, its vote or its last index is not the one that this member has written")
	}
	return nil
}

// eachEntry visits the entries from the given index on. It skips gaps, which a snapshot from the leader leaves.
func (f *logFile) eachEntry(from uint64, visit func(*raft.Log) error) error {
	first, err := f.FirstIndex()
	if err != nil {
		return err
	}
	last, err := f.LastIndex()
	if err != nil {
		return err
	}
	for i := max(from, first); i <= last; i++ {
		e := new(raft.Log)
		err := f.GetLog(i, e)
		if err == nil {
			err = visit(e)
		}
		if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
			return fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return nil
}

// addChecksums gives a checksum to the entries that an earlier release has written.
func (f *logFile) addChecksums() error {
	var lacking []*raft.Log
	err := f.eachEntry(0, func(e *raft.Log) error {
		if len(e.Extensions) == 0 {
			lacking = append(lacking, e)
		}
		return nil
	})
	if err != nil || len(lacking) == 0 {
		return err
	}
	return f.StoreLogs(lacking)
}

// checkEntries returns an error if an entry is corrupt. That includes entries which a snapshot
// covers, because a leader still sends them.
func (f *logFile) checkEntries() error {
	has, err := f.summary()
	if err != nil {
		return err
	}
	return f.eachEntry(0, func(e *raft.Log) error {
		if len(e.Extensions) > 0 {
			return nil // GetLog has verified the checksum.
		}
		if e.Term == 0 || e.Term > has.Term {
			return fmt.Errorf("it has term %d, and the member is in term %d", e.Term, has.Term)
		}
		return checkPlausible(e)
	})
}

// checkPlausible returns an error if no release can have written e, an entry without a checksum.
func checkPlausible(e *raft.Log) (err error) {
	defer func() {
		if p := recover(); p != nil { // raft.DecodeConfiguration has no other way to fail
			err = fmt.Errorf("%v", p)
		}
	}()
	switch e.Type {
	case raft.LogConfiguration:
		return checkServers(raft.DecodeConfiguration(e.Data))
	case raft.LogCommand:
		c, err := state.DecodeCommand(e.Data)
		if err == nil && c.Bootstrap != nil {
			_, err = (*state.State)(nil).Apply(c)
		}
		return err
	case raft.LogNoop, raft.LogBarrier:
		if len(e.Data) == 0 {
			return nil
		}
	}
	return fmt.Errorf("it has the type %v, and %d bytes", e.Type, len(e.Data))
}

// checkServers returns an error if no release can have written the raft configuration.
func checkServers(c raft.Configuration) error {
	for _, s := range c.Servers {
		if string(s.ID) != string(s.Address) || (s.Suffrage != raft.Voter && s.Suffrage != raft.Nonvoter) {
			return fmt.Errorf("the raft configuration has the invalid server %v", s)
		}
	}
	return nil
}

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
