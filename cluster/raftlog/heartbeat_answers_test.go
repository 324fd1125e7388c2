package raftlog

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/internal/testing/wait"
)

// patientRaft keeps raft's timers from ending a lead during a test.
func patientRaft(c *Config) {
	c.Heartbeat = 10 * time.Second
	c.CommitTimeout = time.Hour
}

// TestLeaderDeposedByAHeartbeatAppendsNothing sends an idle leader a heartbeat of a later term, and then a proposal.
func TestLeaderDeposedByAHeartbeatAppendsNothing(t *testing.T) {
	t.Parallel()
	deposed, successor := pair(t, patientRaft)
	addVoter(t, deposed, successor)
	check(t, deposed.raft.Barrier(time.Minute).Error())

	laterTerm := deposed.raft.CurrentTerm() + 1
	heartbeat := raft.AppendEntriesRequest{Term: laterTerm}
	heartbeat.ProtocolVersion = raft.ProtocolVersionMax
	heartbeat.ID = []byte(successor.self.String())
	heartbeat.Addr = heartbeat.ID
	to := deposed.self.String()
	check(t, successor.trans.AppendEntries(raft.ServerID(to), raft.ServerAddress(to), &heartbeat, new(raft.AppendEntriesResponse)))
	wait.Until(t, "the leader has the later term", func() bool { return deposed.raft.CurrentTerm() == laterTerm })

	last := deposed.raft.LastIndex()
	wantEqual(t, "result", deposed.raft.Apply(must(create("late").Encode()), time.Minute).Error(), raft.ErrNotLeader)
	wantEqual(t, "last index", deposed.raft.LastIndex(), last)
}

// stallingLog is a log whose appends wait while the lock of stall is held.
type stallingLog struct {
	raft.LogStore
	stall   *sync.RWMutex
	waiting *atomic.Int64
}

func (l stallingLog) StoreLogs(entries []*raft.Log) error {
	l.waiting.Add(1)
	l.stall.RLock()
	l.stall.RUnlock() //lint:ignore SA2001 the lock is only waited for
	l.waiting.Add(-1)
	return l.LogStore.StoreLogs(entries)
}

// TestSyncingFollowerAnswersHeartbeats checks that a leader can confirm its lead while its only follower waits for its disk.
func TestSyncingFollowerAnswersHeartbeats(t *testing.T) {
	t.Parallel()
	var stall sync.RWMutex
	var waiting atomic.Int64
	leader, slow := pair(t, patientRaft, func(c *Config) {
		if !c.Begin {
			c.WrapLogs = func(logs raft.LogStore) raft.LogStore { return stallingLog{logs, &stall, &waiting} }
		}
	})
	addVoter(t, leader, slow)
	r := leader.raft
	check(t, r.Barrier(time.Minute).Error())

	stall.Lock()
	r.Barrier(time.Minute)
	wait.Until(t, "the follower waits for its disk", func() bool { return waiting.Load() > 0 })
	// A heartbeat may be in flight from before the stall, so the first answer proves nothing.
	first, second := r.VerifyLeader().Error(), r.VerifyLeader().Error()
	stall.Unlock()
	check(t, first)
	check(t, second)
}
