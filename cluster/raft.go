package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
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
	// raftCommit is the minimum interval at which an idle leader resends its commit index (see
	// announceCommits). It is also the delay before a failed message is retried, so it must stay well
	// below callTimeout.
	raftCommit  = 500 * time.Millisecond
	raftDial    = 2 * time.Second
	raftTimeout = 5 * time.Second
	// snapshotsKept is how many snapshots raft keeps. snapshotAfter is the number of log entries
	// between two snapshots. See raftLogStore.DeleteRange for the entries that are kept.
	snapshotsKept = 2
	snapshotAfter = 256
)

// raftLog is this member's raft instance for one log, with its storage and transport.
type raftLog struct {
	name    string // the name of the raft log; see state.State.Log
	self    ring.MemberID
	raft    *raft.Raft
	storage *logStorage
	store   *logFile
	terms   *raftStableStore
	entries *raftLogStore
	trans   *raft.NetworkTransport
	streams *raftStreamLayer
	closing sync.Once
	closed  error // the result of the first call of close
	// asking is read-locked while raftLog.ask waits for a raft future. Shutdown takes the write lock,
	// and so waits until all futures are resolved.
	asking sync.RWMutex
	// receiving counts the goroutine that passes messages to raft.
	receiving sync.WaitGroup
}

// startRaft opens the named raft log. If the parameter begin is true, it bootstraps the log with
// this member as the only voter.
func startRaft(cs *consensus, name string, begin bool) (_ *raftLog, err error) {
	storage, err := newLogStorage(cs.nodeBase, name)
	if err != nil {
		return nil, fmt.Errorf("raft: %w", err)
	}
	store, err := storage.open()
	if err != nil {
		return nil, fmt.Errorf("raft: %w", err)
	}
	l := &raftLog{name: name, self: cs.id, storage: storage, store: store, streams: newRaftStreamLayer(cs, name)}
	defer func() {
		if p := recover(); p != nil { // The library panics if it can't write to the disk.
			err = fmt.Errorf("the log in %s can't be opened: %v", storage.dir, p)
		}
		if err != nil {
			err = errors.Join(fmt.Errorf("raft: %w", err), l.close())
		}
	}()
	logger := liblog.ForRaft(cs.log)
	snapshots := storage.snapshots
	l.terms, err = openStableStore(store, cs.fail)
	if err != nil {
		return nil, err
	}
	c := raftConfig(cs, logger)
	l.trans = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: l.streams, MaxPool: 2, Timeout: raftTimeout, Logger: logger,
		// A limit of 1 disables raft's pipelining, which can deadlock after a follower has refused entries.
		// The follower would then get no more entries, although it still hears heartbeats.
		MaxRPCsInFlight: 1,
	})
	if begin && l.terms.mayVote() { // A log that was lost must not begin again: other members may have it.
		if err := beginLog(c, store, snapshots, l.trans); err != nil {
			return nil, err
		}
	}
	var logs raft.LogStore = store
	if cs.config.wrapLogs != nil {
		logs = cs.config.wrapLogs(logs)
	}
	l.entries = &raftLogStore{
		LogStore:  logs,
		snapshots: snapshots,
		log:       cs.log,
		failed:    cs.fail,
		running:   &l.terms.running,
	}
	heartbeats := alignedHeartbeatTransport{l.trans, l.streams.ctx, c.HeartbeatTimeout / ticksPerHeartbeatTimeout}
	paced := pacedAppendTransport{heartbeats, cs.servers, c.MaxAppendEntries}
	trans := newHeartbeatAnsweringTransport(doubtingTransport{paced, cs.DoubtsState})
	l.raft, err = raft.NewRaft(c, (*fsm)(cs), l.entries, l.terms, snapshots, trans)
	if err != nil {
		return nil, err
	}
	installer, err := newSnapshotInstaller(store, snapshots, l.raft.AppliedIndex())
	if err != nil {
		return nil, err
	}
	l.receiving.Go(func() { trans.run(l.streams.ctx, l.raft, installer) })
	l.terms.running.Store(true)
	isNewCluster := begin && name == ""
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

func raftConfig(cs *consensus, logger hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(cs.id.String())
	c.HeartbeatTimeout = raftHeartbeat
	c.ElectionTimeout = raftElection
	c.LeaderLeaseTimeout = raftLease
	c.CommitTimeout = raftCommit
	if h := cs.config.heartbeat; h > 0 {
		c.HeartbeatTimeout = h
		c.ElectionTimeout = h
		c.LeaderLeaseTimeout = h * 4 / 5
		c.CommitTimeout = h / 10
	}
	c.CommitTimeout = cmp.Or(cs.config.commitTimeout, c.CommitTimeout)
	after := cmp.Or(cs.config.snapshotAfter, snapshotAfter)
	c.SnapshotThreshold = after
	c.TrailingLogs = after
	c.Logger = logger
	return c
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

// close shuts raft down and closes its storage. Further calls return the same result.
func (l *raftLog) close() error {
	l.closing.Do(func() { l.closed = l.shutdown() })
	return l.closed
}

func (l *raftLog) shutdown() error {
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

// ask calls the given function and waits for the raft future that it returns. Raft can't be shut
// down meanwhile.
func (l *raftLog) ask(change func() raft.Future) error {
	l.asking.RLock()
	defer l.asking.RUnlock()
	return change().Error()
}

// transferLead asks another voter to take over. It fails while an entry is uncommitted, because raft
// would then wait for a follower to catch up. If a leader is deposed during such a wait, the wait may
// never end, and the member refuses all entries in its later terms (the library's issue 696).
func (l *raftLog) transferLead() error {
	if l.raft.CommitIndex() < l.raft.LastIndex() {
		return errors.New("the last entry of the log is not committed yet")
	}
	return l.ask(l.raft.LeadershipTransfer)
}
