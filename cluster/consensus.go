package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// consensus is the part of a Node that runs raft and proposes commands. A gateway has no raft log,
// and forwards commands to the last known leader.
type consensus struct {
	*nodeBase
	peers *peerDirectory
	// waitStarted blocks until the node has started; see Node.WaitStarted.
	waitStarted func(context.Context) bool
	// stuck returns the members whose raft logs lag, and for how long; see Node.Behind.
	stuck func() map[ring.MemberID]time.Duration

	// raft is nil until consensus.start has run. Calls from other members may arrive before that.
	raft atomic.Pointer[raftlog.Log]
	// switching is held while the member switches to another raft log, as after a disaster recovery.
	switching sync.Mutex
	// rolesHeard holds the raft roles that a storage member last reported. Only a gateway uses it.
	rolesHeard atomic.Pointer[map[ring.MemberID]string]
	// logged is the cluster state after the last entry applied from this member's raft log. It may be
	// older than the result of Node.State. Only raft's goroutine sets it, or enterLog while raft is not
	// running.
	logged atomic.Pointer[state.State]
	// cannotFollow is the error that stopped this member from applying raft entries, or nil.
	cannotFollow atomic.Pointer[error]
	unannounced  chan struct{} // capacity 1; signaled by notifyCommit
	// unconfirmed queues the result channels of confirmLead calls whose log entry has not been proposed
	// yet.
	unconfirmed chan chan<- error
}

func newConsensus(b *nodeBase, peers *peerDirectory, waitStarted func(context.Context) bool) *consensus {
	return &consensus{
		nodeBase: b, peers: peers, waitStarted: waitStarted,
		unannounced: make(chan struct{}, 1), unconfirmed: make(chan chan<- error, confirmsMax),
	}
}

// start starts raft on a storage member.
func (cs *consensus) start() error {
	if err := cs.enterLog(); err != nil {
		return err
	}
	cs.running.Go(cs.keepLog)
	cs.running.Go(cs.announceCommits)
	cs.running.Go(cs.keepServers)
	return nil
}

// stop closes the raft log. Unless the node's context is canceled, a recovery may open another log afterwards.
func (cs *consensus) stop() error {
	cs.switching.Lock()
	defer cs.switching.Unlock()
	if l := cs.raft.Load(); l != nil {
		return l.Close()
	}
	return nil
}

// leaderAddr returns the address of the leader, or an empty string.
func (cs *consensus) leaderAddr() string {
	leader, _ := cs.leader()
	addr, _ := cs.peers.resolve(leader)
	return addr
}

// giveUpLead asks another voter to take over, if this member is the leader.
func (cs *consensus) giveUpLead() {
	if l := cs.raft.Load(); l != nil {
		if err := l.GiveUpLead(); err != nil {
			cs.log.Debug("no other member has taken the lead", "error", err)
		}
	}
}
