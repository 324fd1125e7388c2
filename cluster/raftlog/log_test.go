package raftlog

import (
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// stumblingLog is a log whose next append, once stumbles is set, takes almost raftTimeout and fails.
type stumblingLog struct {
	raft.LogStore
	stumbles *atomic.Bool
}

func (l stumblingLog) StoreLogs(entries []*raft.Log) error {
	if l.stumbles.Swap(false) {
		time.Sleep(raftTimeout - time.Second)
		return syscall.EIO
	}
	return l.LogStore.StoreLogs(entries)
}

// A leader tries twice to give up its lead while its follower waits for the disk. It is deposed, and elected again.
func TestFailedLeadershipTransfersBlockNoLaterTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stumbles atomic.Bool
		leader, follower := pair(t, func(c *Config) {
			if !c.Begin {
				c.WrapLogs = func(logs raft.LogStore) raft.LogStore { return stumblingLog{logs, &stumbles} }
			}
		})
		addVoter(t, leader, follower)
		stumbles.Store(true)
		leader.raft.Barrier(time.Minute)
		for range 2 {
			synctest.Wait()
			_ = leader.GiveUpLead()
		}

		to := leader.self.String()
		var campaign raft.TimeoutNowRequest
		campaign.ProtocolVersion = raft.ProtocolVersionMax
		check(t, follower.trans.TimeoutNow(raft.ServerID(to), raft.ServerAddress(to), &campaign, new(raft.TimeoutNowResponse)))
		time.Sleep(time.Minute)
		check(t, leader.raft.Barrier(time.Minute).Error())

		check(t, leader.GiveUpLead())
		time.Sleep(time.Minute)
		wantEqual(t, "the follower's role", follower.raft.State(), raft.Leader)
	})
}

// Other members may have that log already, and two logs would then have one name.
func TestFounderDoesNotBeginALostLogAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		check(t, must(newLogStorage(h.Disk, "2.x")).discard())
		l := h.start(begin, func(c *Config) { c.Name = "2.x" })
		wantEqual(t, "entries", must(l.store.LastIndex()), 0)
	})
}

func TestDiskErrorsEndTheMemberOnceRaftRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantEqual(t, "running", idleHost(t).start(begin).entries.running.Load(), true)
	})
}
