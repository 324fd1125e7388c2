package cluster

import (
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// fsm adapts a consensus to raft.FSM. Raft calls its methods from one goroutine.
type fsm consensus

// applyResult is raft's response to a command.
type applyResult struct{ err error }

// Apply implements raft.FSM. Its response is an applyResult. Once an entry can't be decoded, or
// its state can't be saved, Apply rejects all later entries, and Snapshot fails. The entry
// therefore stays in the log, where a later release can apply it.
func (f *fsm) Apply(entry *raft.Log) any { return f.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch implements raft.BatchingFSM. It saves the cluster state only once, after the last
// entry, so that a lagging member can catch up during a burst of joins or finished moves.
func (f *fsm) ApplyBatch(entries []*raft.Log) []any {
	cs := (*consensus)(f)
	responses := make([]any, len(entries))
	var accepted []int
	for i, entry := range entries {
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := cs.applyEntry(entry); err != nil {
			responses[i] = applyResult{err: err}
		} else {
			accepted = append(accepted, i)
		}
	}
	if len(accepted) > 0 {
		err := cs.serveLogged()
		for _, i := range accepted {
			responses[i] = applyResult{err: err}
		}
	}
	return responses
}

// applyEntry advances cs.logged by one command.
func (cs *consensus) applyEntry(entry *raft.Log) error {
	if err := cs.cannotFollow.Load(); err != nil {
		return notFollowed(*err)
	}
	c, err := state.DecodeCommand(entry.Data)
	if err != nil {
		cs.stopFollowing(fmt.Errorf("this ringd can't follow the cluster any more, start a later release: %w", err))
		return notFollowed(*cs.cannotFollow.Load())
	}
	next, err := cs.logged.Load().Apply(c)
	if err == nil {
		cs.history.add(next, cs.State())
		cs.logged.Store(next)
		cs.detectFork(next)
	}
	return err
}

// serveLogged saves the state that the raft log has reached, and publishes it through Node.State.
func (cs *consensus) serveLogged() error {
	if err := cs.checkAgainstLog(); err != nil {
		return notFollowed(err)
	}
	next := cs.logged.Load()
	if err := cs.serveRetryingFullDisk(next); err != nil {
		if !cs.closesLog() {
			cs.stopFollowing(err)
		}
		return notFollowed(err)
	}
	if !cs.State().SharesLog(next) {
		return errNoLeader // A disaster recovery has started a new raft log, so this log is obsolete.
	}
	return nil
}

// serveRetryingFullDisk saves and publishes s, and retries for as long as the disk is full.
// Meanwhile, the member applies no further raft entries, and keeps using its previous state.
func (cs *consensus) serveRetryingFullDisk(s *state.State) error {
	for warned := false; ; warned = true {
		err := cs.serve(s)
		if !errors.Is(err, syscall.ENOSPC) || cs.closesLog() || !clock.Sleep(cs.ctx, retryEvery) {
			return err
		}
		if !warned {
			event.StateUnsaved.Report(cs.log, "error", err)
		}
	}
}

// closesLog reports whether the log is being closed.
func (cs *consensus) closesLog() bool {
	l := cs.raft.Load()
	return l != nil && l.IsClosing()
}

// stopFollowing stops applying log entries, and shuts the member down with err.
func (cs *consensus) stopFollowing(err error) {
	cs.cannotFollow.Store(&err)
	cs.fail(err)
}

// Snapshot implements raft.FSM.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	cs := (*consensus)(f)
	if err := cs.cannotFollow.Load(); err != nil {
		return nil, *err
	}
	if cs.DoubtsState() {
		return nil, errStateInDoubt
	}
	s := cs.logged.Load()
	if s == nil {
		return nil, errors.New("cluster: can't take a snapshot: no state yet")
	}
	b, err := s.Encode()
	return fsmSnapshot(b), err
}

// Restore implements raft.FSM.
func (f *fsm) Restore(from io.ReadCloser) error {
	cs := (*consensus)(f)
	b, err := io.ReadAll(from)
	if err = errors.Join(err, from.Close()); err != nil {
		return err
	}
	s, err := state.Decode(b)
	if err != nil {
		// Raft has verified the snapshot's checksum, so it is not corrupt. A later release must have
		// written it.
		cs.stopFollowing(fmt.Errorf("this ringd can't follow the cluster any more, start a later release: %w", err))
		return err
	}
	cs.detectFork(s)
	cs.history.add(s, cs.State())
	if cs.checkAgainstLog() == nil {
		if err := cs.serve(s); err != nil {
			return err
		}
	}
	cs.logged.Store(s) // Must come last: if cs.serve fails, raft continues from the previous state.
	return nil
}

type fsmSnapshot []byte

// Persist implements raft.FSMSnapshot.
func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (fsmSnapshot) Release() {}
