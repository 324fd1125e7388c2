package raftlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/ringd/ringd/cluster/internal/liblog"
	"github.com/ringd/ringd/ring"
)

const (
	// Raft's timeouts are long, so that a busy disk or a long garbage collection does not cause an
	// election. Changes of the cluster state are not urgent, so slow elections do no harm.
	raftHeartbeat = 1500 * time.Millisecond
	raftElection  = 1500 * time.Millisecond
	raftLease     = 1200 * time.Millisecond
	// ElectionWithin is how long a follower waits for a heartbeat, and then for an election.
	ElectionWithin = raftHeartbeat + raftElection
	// raftCommit is the minimum interval at which an idle leader resends its commit index. It is also
	// the delay before a failed message is retried, so it must stay well below the timeout of a proposal.
	raftCommit  = 500 * time.Millisecond
	raftDial    = 2 * time.Second
	raftTimeout = 5 * time.Second
	// snapshotsKept is how many snapshots raft keeps. snapshotAfter is the number of log entries
	// between two snapshots. See logStore.DeleteRange for the entries that are kept.
	snapshotsKept = 2
	snapshotAfter = 256
)

// Log is this member's raft instance for one log, with its storage and transport.
type Log struct {
	name string // the name of the raft log; see state.State.Log
	self ring.MemberID
	raft *raft.Raft
	// started is the field raft, for the goroutines that raft begins before that field is set.
	started atomic.Pointer[raft.Raft]
	storage *logStorage
	store   *logFile
	terms   *stableStore
	entries *logStore
	trans   *raft.NetworkTransport
	streams *streamLayer
	closing sync.Once
	closed  error // the result of the first call of Close
	// asking is read-locked while Log.ask waits for a raft future. Shutdown takes the write lock,
	// and so waits until all futures are resolved.
	asking sync.RWMutex
	// receiving counts the goroutine that passes messages to raft.
	receiving sync.WaitGroup
}

// Start opens a log, and runs raft on it. The log's connections end with ctx, but it must still be closed.
func Start(ctx context.Context, config Config) (_ *Log, err error) {
	storage, err := newLogStorage(config.Disk, config.Name)
	if err != nil {
		return nil, fmt.Errorf("raft: %w", err)
	}
	store, err := storage.open()
	if err != nil {
		return nil, fmt.Errorf("raft: %w", err)
	}
	l := &Log{name: config.Name, self: config.Dir.ID(), storage: storage, store: store}
	l.streams = newStreamLayer(ctx, config, l.servers)
	defer func() {
		if p := recover(); p != nil { // The library panics if it can't write to the disk.
			err = fmt.Errorf("the log in %s can't be opened: %v", storage.dir, p)
		}
		if err != nil {
			err = errors.Join(fmt.Errorf("raft: %w", err), l.Close())
		}
	}()
	logger := liblog.ForRaft(config.Logger)
	snapshots := storage.snapshots
	l.terms, err = openStableStore(store, config.Failed)
	if err != nil {
		return nil, err
	}
	c := config.forRaft(logger)
	l.trans = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: l.streams, MaxPool: 2, Timeout: raftTimeout, Logger: logger,
		// A limit of 1 disables raft's pipelining, which can deadlock after a follower has refused entries.
		// The follower would then get no more entries, although it still hears heartbeats.
		MaxRPCsInFlight: 1,
	})
	if config.Begin && l.terms.mayVote() { // A log that was lost must not begin again: other members may have it.
		if err := beginLog(c, store, snapshots, l.trans); err != nil {
			return nil, err
		}
	}
	var logs raft.LogStore = store
	if config.WrapLogs != nil {
		logs = config.WrapLogs(logs)
	}
	l.entries = &logStore{
		LogStore:  logs,
		snapshots: snapshots,
		log:       config.Logger,
		failed:    config.Failed,
		running:   &l.terms.running,
	}
	heartbeats := alignedHeartbeatTransport{l.trans, l.streams.ctx, c.HeartbeatTimeout / ticksPerHeartbeatTimeout}
	paced := pacedAppendTransport{heartbeats, l.servers, c.MaxAppendEntries}
	trans := newHeartbeatAnsweringTransport(doubtingTransport{paced, config.CheckState})
	l.raft, err = raft.NewRaft(c, config.FSM, l.entries, l.terms, snapshots, trans)
	if err != nil {
		return nil, err
	}
	l.started.Store(l.raft)
	installer, err := newSnapshotInstaller(store, snapshots, l.raft.AppliedIndex())
	if err != nil {
		return nil, err
	}
	l.receiving.Go(func() { trans.run(l.streams.ctx, l.raft, installer) })
	l.terms.running.Store(true)
	isNewCluster := config.Begin && config.Name == ""
	if isNewCluster {
		if err := campaignNow(l.raft); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// campaignNow starts an election at a member that has not heard from a leader. The only voter of a
// new cluster would otherwise wait up to three seconds for a leader that can't exist. The library
// has no call for this, but it fires a follower's timer whenever the heartbeat timeout is lowered.
func campaignNow(r *raft.Raft) error {
	usual := r.ReloadableConfig()
	lowered := usual
	lowered.HeartbeatTimeout--
	if err := r.ReloadConfig(lowered); err != nil {
		return err
	}
	return r.ReloadConfig(usual)
}

// beginLog bootstraps a new raft log with this member as its only voter. It does nothing if the log
// is already bootstrapped.
func beginLog(c *raft.Config, store *logFile, snapshots raft.SnapshotStore, trans raft.Transport) error {
	if err := forgetHalfBegun(store, snapshots); err != nil {
		return err
	}
	self := raft.Server{ID: c.LocalID, Address: raft.ServerAddress(c.LocalID), Suffrage: raft.Voter}
	err := raft.BootstrapCluster(c, store, store, snapshots, trans, raft.Configuration{Servers: []raft.Server{self}})
	if errors.Is(err, raft.ErrCantBootstrap) {
		return nil
	}
	return err
}

// forgetHalfBegun undoes an interrupted raft bootstrap by resetting the term of a log without
// entries. Raft stores the term before the first entry, and refuses to bootstrap a log that has a
// term. So a member killed between the two writes could neither bootstrap nor become leader. The
// reset is safe, because nobody has voted in such a log.
func forgetHalfBegun(store *logFile, snapshots raft.SnapshotStore) error {
	last, err := store.LastIndex()
	if err != nil || last > 0 {
		return err
	}
	if list, err := snapshots.List(); err != nil || len(list) > 0 {
		return err
	}
	if n, err := store.GetUint64(keyTerm); err != nil || n == 0 {
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return nil
		}
		return err
	}
	return store.SetUint64(keyTerm, 0)
}

// Close shuts raft down and closes its storage. Further calls return the same result.
func (l *Log) Close() error {
	l.closing.Do(func() { l.closed = l.shutdown() })
	return l.closed
}

func (l *Log) shutdown() error {
	var errs []error
	l.streams.shutdown() // must come first, because raft waits for its RPCs in flight
	l.receiving.Wait()
	if l.raft != nil {
		// On shutdown, raft never resolves the futures of entries that are committed but not yet applied.
		// So wait for all futures first. That is quick, because a leader without connections steps down.
		l.asking.Lock()
		errs = append(errs, l.raft.Shutdown().Error())
		l.asking.Unlock()
	}
	if l.trans != nil {
		errs = append(errs, l.trans.Close())
	}
	return errors.Join(append(errs, l.store.Close())...)
}

// IsClosing reports whether Close has begun, or the context of Start has ended.
func (l *Log) IsClosing() bool { return l.streams.ctx.Err() != nil }

// Name returns the name of the log.
func (l *Log) Name() string { return l.name }

// Raft returns the library's instance, from which the caller may read terms and indexes. A future that is
// taken from it may never resolve if the log is closed meanwhile, so entries go through Apply and Barrier.
func (l *Log) Raft() *raft.Raft { return l.raft }

// Apply proposes a command, and returns the response of the FSM. The timeout limits only the wait for raft to
// take the command. Errors are those of the library.
func (l *Log) Apply(command []byte, timeout time.Duration) (response any, err error) {
	var f raft.ApplyFuture
	err = l.ask(func() raft.Future {
		f = l.raft.Apply(command, timeout)
		return f
	})
	if err != nil {
		return nil, err
	}
	return f.Response(), nil
}

// Barrier adds an empty entry, and waits until the FSM has applied all entries before it. The timeout is as in Apply.
func (l *Log) Barrier(timeout time.Duration) error {
	return l.ask(func() raft.Future { return l.raft.Barrier(timeout) })
}

// MayVote reports whether the member votes. It does not after it has lost its log.
func (l *Log) MayVote() bool { return l.terms.mayVote() }

// RegainVote durably ends the abstention of a member that has lost its log.
func (l *Log) RegainVote() error { return l.terms.abstain(false) }

// PauseWhileHanging cuts the log off from the other members if a write has been in progress for longer than
// limit, and otherwise ends such a pause. A leader whose disk hangs can't commit anything, but raft would go
// on sending heartbeats.
func (l *Log) PauseWhileHanging(limit time.Duration) { l.streams.pause(l.entries.hangs(limit)) }

// SetAside moves the files of a closed log out of the way. The log then counts as lost.
func (l *Log) SetAside() error { return l.storage.setAside() }

// ask calls the given function and waits for the raft future that it returns. Raft can't be shut
// down meanwhile.
func (l *Log) ask(change func() raft.Future) error {
	l.asking.RLock()
	defer l.asking.RUnlock()
	return change().Error()
}
