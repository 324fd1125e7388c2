package cluster

import (
	"fmt"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// compactLog makes a leader delete the entries that it has now.
func compactLog(t *testing.T, leader *host) {
	t.Helper()
	for i := range 2 { // The log is compacted once there are two snapshots.
		snapshotAfterChanges(t, leader, fmt.Sprint("t", i, "-"))
	}
}

// notifyingLog is a log that calls stored after each append.
type notifyingLog struct {
	raft.LogStore
	stored func()
}

func (l notifyingLog) StoreLogs(entries []*raft.Log) error {
	defer l.stored()
	return l.LogStore.StoreLogs(entries)
}

// The leader sends the entries after a snapshot twice, because the follower's first answer is lost.
func TestFollowerTakesTheEntriesAfterASnapshotTwice(t *testing.T) {
	t.Parallel()
	leader := newCluster(t, newFakeNet(), 1, fewTrailing)[0]
	compactLog(t, leader)
	h := newHost(t, leader.net, "new")
	loseAnswer := sync.OnceFunc(func() { h.net.sever(h.addr) })
	h.start(joining(leader.addr), func(c *Config) {
		c.wrapLogs = func(logs raft.LogStore) raft.LogStore { return notifyingLog{logs, loseAnswer} }
	})
	h.started()
	h.follows(agree(t, []*host{leader}, "later"))
}

// The entries that a follower has before a snapshot arrives may never have been committed.
func TestSnapshotReplacesTheEarlierEntries(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3, fewTrailing, withoutElections)
	h := hosts[2]
	last := h.node.consensus.raft.Load().Raft().LastIndex()
	h.stop()
	compactLog(t, hosts[0])
	var stored raft.LogStore
	h.start(fewTrailing, withoutElections, func(c *Config) {
		c.wrapLogs = func(logs raft.LogStore) raft.LogStore {
			stored = logs
			return logs
		}
	})
	h.started()
	h.follows(agree(t, hosts, "later"))
	wantEqual(t, "reading an earlier entry", stored.GetLog(last, new(raft.Log)), raft.ErrLogNotFound)
}
