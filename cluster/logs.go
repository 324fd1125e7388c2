package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// ErrOtherLog is returned by Transport.DialRaft if the other member uses a different raft log. Each
// disaster recovery starts a new log, so one of the two members has missed a recovery.
var ErrOtherLog = errors.New("the member uses a different raft log, because one side missed a recovery")

// enterLog starts raft on the log named by the current cluster state. If the member was using
// another log, as before a disaster recovery, enterLog closes and removes it: the current state is
// newer than all its entries.
func (cs *consensus) enterLog() error {
	cs.switching.Lock()
	defer cs.switching.Unlock()
	name, before := cs.State().Log(), cs.raft.Load()
	if cs.ctx.Err() != nil || (before != nil && before.Name() == name) {
		return nil
	}
	if before != nil {
		if err := before.Close(); err != nil {
			event.OldLogUnclosed.Report(cs.log, "error", err)
		}
		cs.logged.Store(nil)
	}
	log, err := raftlog.Start(cs.ctx, cs.logConfig(name))
	if err != nil {
		return err
	}
	cs.raft.Store(log)
	if !log.MayVote() {
		cs.running.Go(func() { cs.regainVote(log) })
	}
	if err := cs.config.Dir.RemoveLogsBut(name); err != nil {
		event.OldLogsKept.Report(cs.log, "error", err)
	}
	return nil
}

// disk returns what package raftlog needs to keep this member's logs.
func (b *nodeBase) disk() raftlog.Disk {
	return raftlog.Disk{
		Dir:      b.config.Dir,
		Progress: b.progress,
		Logger:   b.log,
		Failed:   b.fail,
		Seen:     b.positions.seenLog,
		Opened:   b.logOpened,
		Written:  b.logWritten,
	}
}

func (cs *consensus) logConfig(name string) raftlog.Config {
	return raftlog.Config{
		Disk:       cs.disk(),
		Name:       name,
		Begin:      cs.config.Dir.MustBegin(name),
		FSM:        (*fsm)(cs),
		CheckState: cs.checkTrusted,
		Listen:     cs.transport.RaftConns,
		Dial: func(ctx context.Context, to ring.MemberID, timeout time.Duration) (net.Conn, error) {
			return cs.dialLog(ctx, name, to, timeout)
		},
		IsAlive:       func(id ring.MemberID) bool { return cs.peers.gossip.Load().Sees(id) },
		Heartbeat:     cs.config.heartbeat,
		CommitTimeout: cs.config.commitTimeout,
		SnapshotAfter: cs.config.snapshotAfter,
		WrapLogs:      cs.config.wrapLogs,
	}
}

// dialLog connects to the named log of another member. If that member uses another log, the two exchange
// their states, so that the one that has missed a recovery follows it.
func (cs *consensus) dialLog(ctx context.Context, log string, to ring.MemberID, timeout time.Duration) (net.Conn, error) {
	addr, ok := cs.peers.resolve(to)
	if !ok {
		return nil, fmt.Errorf("raft: the address of member %v is not known", to)
	}
	dialing, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := cs.transport.DialRaft(dialing, to, addr, log)
	if errors.Is(err, ErrOtherLog) && ctx.Err() == nil {
		cs.exchangeStates(addr)
	}
	return conn, err
}

// keepLog runs until the node stops. It switches logs whenever a recovery has replaced the current
// log. If this member ran the recovery, keepLog also writes the first entry of the new log.
func (cs *consensus) keepLog() {
	for {
		if err := cs.enterLog(); err != nil {
			cs.fail(err)
			return
		}
		if err := cs.State().CheckKept(cs.id); err != nil {
			cs.fail(err)
			return
		}
		if name := cs.State().Log(); name != "" && cs.config.Dir.MustBegin(name) && !cs.writeFirstEntry(name) {
			return
		}
		select {
		case <-cs.otherLog:
		case <-cs.ctx.Done():
			return
		}
	}
}

// writeFirstEntry writes the current cluster state as the first entry of the named raft log, which
// this member has created. It returns false if the node stops first.
func (cs *consensus) writeFirstEntry(name string) bool {
	for cs.ctx.Err() == nil {
		s := cs.State()
		if s.Log() != name {
			return true // Another recovery has replaced this log.
		}
		var err error
		if cs.logged.Load() == nil { // Otherwise the log has its first entry, and another member may lead it.
			err = cs.propose(state.Command{Bootstrap: s})
		}
		switch kind := replica.KindOf(err); {
		case err == nil || kind == replica.KindPrecondition: // KindPrecondition: an earlier attempt succeeded.
			if err := cs.config.Dir.SetBegun(name); err != nil {
				cs.fail(err)
				return false
			}
			return true
		case kind != replica.KindUnavailable && kind != replica.KindUnknown:
			cs.fail(err)
			return false
		}
		clock.Sleep(cs.ctx, retryEvery)
	}
	return false
}
