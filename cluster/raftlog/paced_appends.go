package raftlog

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

const (
	// pacedAbove is the number of raft servers above which the leader paces its appends to non-voters.
	pacedAbove = 20
	// pacePerServer, multiplied by the number of raft servers, is the pause between appends to one
	// non-voter. It limits the leader to about 200 appends a second, however many followers it has.
	pacePerServer = 5 * time.Millisecond
	paceMax       = time.Second
)

// pacedAppendTransport is a raft transport that pauses after sending entries to a non-voter of a
// large cluster. When many members join or finish moves, entries accumulate during the pause, so
// the follower syncs and saves once for all of them. The delay is harmless: no commit waits for a
// non-voter, and a member that needs a newer cluster state fetches it.
type pacedAppendTransport struct {
	alignedHeartbeatTransport
	servers    func() []raft.Server
	entriesMax int // the most entries that raft sends in one message
}

// AppendEntries implements raft.Transport.
func (t pacedAppendTransport) AppendEntries(
	id raft.ServerID,
	target raft.ServerAddress,
	request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse,
) error {
	err := t.alignedHeartbeatTransport.AppendEntries(id, target, request, response)
	if n := len(request.Entries); err == nil && response.Success && n > 0 && n < t.entriesMax {
		if pause := paceOf(t.servers(), id); pause > 0 {
			clock.Sleep(t.ctx, pause)
		}
	}
	return err
}

// paceOf returns how long the leader pauses after sending entries to the given raft server.
func paceOf(servers []raft.Server, id raft.ServerID) time.Duration {
	isVoter := func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter }
	if len(servers) <= pacedAbove || slices.ContainsFunc(servers, isVoter) {
		return 0
	}
	return min(time.Duration(len(servers))*pacePerServer, paceMax)
}

// delayDial delays the leader's dialing of a non-voter in a large cluster, because a new
// leader must first reach the voters, before its lease ends. The delay is random, and longer while
// gossip considers the non-voter dead.
func (s *streamLayer) delayDial(id ring.MemberID) {
	const spreadPauses, unseenPauses = 4, 30
	pause := paceOf(s.servers(), raft.ServerID(id.String()))
	if pause == 0 {
		return
	}
	clock.Sleep(s.ctx, rand.N(spreadPauses*pause))
	for i := 0; i < unseenPauses && !s.config.IsAlive(id); i++ {
		clock.Sleep(s.ctx, clock.UntilTick(pause))
	}
}

// servers returns the servers in the raft configuration, or nil if raft has not started yet.
func (l *Log) servers() []raft.Server {
	if r := l.started.Load(); r != nil {
		return r.GetConfiguration().Configuration().Servers
	}
	return nil
}
