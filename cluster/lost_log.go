package cluster

import (
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// LogLost reports whether this member has lost its raft log and has not yet caught up from the
// leader.
func (n *Node) LogLost() bool {
	l := n.consensus.raft.Load()
	return l != nil && !l.MayVote()
}

// regainVote lets a member that lost its raft log vote again once it has caught up. It has caught
// up when it applies the entry that records its current start, because that entry follows every
// entry that the member acknowledged earlier.
func (cs *consensus) regainVote(l *raftlog.Log) {
	if !cs.waitStarted(cs.ctx) {
		return
	}
	started := cs.State()
	for started.Log() == l.Name() {
		if s := cs.logged.Load(); s != nil && s.Log() == l.Name() && s.Version >= started.Version {
			if err := l.RegainVote(); err != nil {
				event.VoteNotRegained.Report(cs.log, "error", err)
			} else {
				event.VoteRegained.Report(cs.log)
				return
			}
		}
		if !clock.Sleep(cs.ctx, updateServersEvery) {
			return
		}
	}
}
