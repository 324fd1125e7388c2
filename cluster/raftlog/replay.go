package raftlog

import (
	"cmp"
	"io"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
)

// Replay computes a cluster state from the files of the member's current log, while raft is not running. It
// stops at the first state for which isWanted holds, and reports whether it has found one. Otherwise it
// returns the state at the log's end, whose entries may never have been committed, or nil for an empty log.
// No state counts as found if the log was written after the last note in Disk.Progress.
func Replay(disk Disk, isWanted func(*state.State) bool) (*state.State, bool, error) {
	noted := disk.Progress.Get()
	storage, err := newLogStorage(disk, cmp.Or(noted.Log.Name, disk.Dir.RecoveredLog()))
	if err != nil {
		return nil, false, err
	}
	if damage, err := storage.findDamage(); damage != nil || err != nil {
		return nil, false, cmp.Or(damage, err)
	}
	f, err := openLogFile(storage.filePath(), true)
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	s, index, err := storage.snapshots.newestState()
	if err != nil {
		return nil, false, err
	}
	isCurrent := f.transaction == noted.Log.Transaction // not so after a downgrade
	isFound := func() bool {
		return isCurrent && s != nil && isWanted(s)
	}
	err = f.eachEntry(index+1, func(e *raft.Log) error {
		if e.Type != raft.LogCommand || isFound() {
			return nil
		}
		c, err := state.DecodeCommand(e.Data)
		if err == nil {
			s, _ = s.Apply(c) // A refused command leaves the state as it is.
		}
		return err
	})
	if err != nil {
		return nil, false, err
	}
	return s, isFound(), nil
}

// newestState returns the state in the newest intact snapshot, and the index of its last entry. The
// state is nil if there is no such snapshot.
func (s snapshotStore) newestState() (*state.State, uint64, error) {
	all, err := s.List()
	if err != nil || len(all) == 0 {
		return nil, 0, err
	}
	_, content, err := s.Open(all[0].ID)
	if err != nil {
		return nil, 0, err
	}
	defer content.Close()
	encoded, err := io.ReadAll(content)
	if err != nil {
		return nil, 0, err
	}
	newest, err := state.Decode(encoded)
	return newest, all[0].Index, err
}
