package raftlog

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// logStore keeps the entries of raft's log on disk.
type logStore struct {
	raft.LogStore
	snapshots snapshotStore
	log       *slog.Logger
	failed    func(error)
	// running is false while raft is being started, and true once raft's own goroutines call this
	// store.
	running *atomic.Bool
	// shortened is true from the time raft truncates the tail of the log until a new leader's entries
	// have been written in its place.
	shortened atomic.Bool
	// refused is true if the last attempt to write entries failed.
	refused atomic.Bool
	// writing holds the start time of the write in progress, or nil if there is none.
	writing atomic.Pointer[time.Time]
}

// hangs reports whether a write has been in progress for longer than d.
func (e *logStore) hangs(d time.Duration) bool {
	began := e.writing.Load()
	return began != nil && clock.Now().Sub(*began) > d
}

// StoreLogs implements raft.LogStore. Raft usually survives a failed write, because the leader
// sends the entries again. The exception is a write that follows the deletion of the log's end:
// raft then assumes that the deleted entries still exist. In that case the member shuts down.
func (e *logStore) StoreLogs(logs []*raft.Log) error {
	now := clock.Now()
	e.writing.Store(&now)
	err := e.LogStore.StoreLogs(logs)
	e.writing.Store(nil)
	if err != nil && e.shortened.Load() {
		e.failed(fmt.Errorf("the disk could not be written: the log's last entries could not be replaced with those of the new raft leader: %w", err))
		runtime.Goexit()
	}
	if before := e.refused.Swap(err != nil); err != nil && !before {
		event.RaftLogUnwritable.Report(e.log, "error", err)
	} else if err == nil && before {
		event.RaftLogWritable.Report(e.log)
	}
	if err == nil {
		e.shortened.Store(false)
	}
	return err
}

// GetLog implements raft.LogStore. Raft panics if a committed entry can't be read. Here the member
// shuts down with an error instead, and checks its log at the next start.
func (e *logStore) GetLog(index uint64, into *raft.Log) error {
	err := e.LogStore.GetLog(index, into)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) && e.running.Load() {
		e.failed(fmt.Errorf("entry %d of the log can't be read: %w: start the member again, and it checks the log", index, err))
		runtime.Goexit()
	}
	return err
}

// DeleteRange implements raft.LogStore. Raft deletes the tail of the log when it conflicts with a
// new leader's entries, and the head when a new snapshot covers it.
//
// When raft compacts the head of the log, DeleteRange keeps all entries after the oldest snapshot,
// so that this snapshot is usable if the newer ones are corrupt. It keeps the whole log until there
// are snapshotsKept snapshots.
func (e *logStore) DeleteRange(from, to uint64) error {
	last, err := e.LastIndex()
	if err != nil {
		return err
	}
	if to >= last {
		err := e.LogStore.DeleteRange(from, to)
		if err == nil {
			e.shortened.Store(true)
		}
		return err
	}
	kept, err := e.snapshots.List()
	if err != nil || len(kept) < snapshotsKept {
		return err
	}
	// The snapshot's last entry stays, too: a leader that sends the snapshot also has to send the
	// term of this entry.
	return e.LogStore.DeleteRange(from, min(to, kept[len(kept)-1].Index-1))
}
