package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// releaseBytesMax limits the length of Config.Release in gossip, whose metadata must fit into 512
// bytes.
const releaseBytesMax = 64

func (b *nodeBase) release() string { return fmt.Sprintf("%.*s", releaseBytesMax, b.config.Release) }

// Status describes raft and gossip at one member.
type Status struct {
	// HasLeader says that the member knows a leader, and IsLeader that it is the leader itself.
	HasLeader, IsLeader bool
	// IsStartRecorded is the result of Node.Committed. Until it is true, the member can't know whether
	// it was removed while it was down.
	IsStartRecorded bool
	// Voters is how many members have a vote.
	Voters int
	// Term, Committed and Applied are raft's term and its indexes. They are 0 at a gateway.
	Term, Committed, Applied uint64
	// GossipHealth is memberlist's health score: 0 if gossip probes are answered in time, and up to 7
	// otherwise.
	GossipHealth int
	// StateBytes is the size of the cluster state, as the member has saved it last.
	StateBytes int64
	// Releases holds the ringd version of each member that gossip sees, this one included.
	// The version is empty if the member's release does not gossip it.
	Releases map[ring.MemberID]string
}

// Status returns the current status.
func (n *Node) Status() Status {
	s := Status{StateBytes: n.savedBytes.Load(), Releases: make(map[ring.MemberID]string)}
	roles := n.consensus.roles()
	leader, ok := leaderIn(roles)
	s.IsStartRecorded = n.Committed()
	s.HasLeader = ok
	s.IsLeader = ok && leader == n.id
	for _, role := range roles {
		if raftlog.Votes(role) {
			s.Voters++
		}
	}
	if l := n.consensus.raft.Load(); l != nil {
		s.Term = l.Raft().CurrentTerm()
		s.Committed = l.Raft().CommitIndex()
		s.Applied = l.Raft().AppliedIndex()
	}
	if g := n.peers.gossip.Load(); g != nil {
		s.GossipHealth = g.HealthScore()
		s.Releases = g.LiveReleases()
	}
	s.Releases[n.id] = n.release()
	return s
}

// ErrNoQueries is returned by Query if the other member runs, but does not know such calls.
var ErrNoQueries = errors.New("the member runs an earlier release, which does not report its health")

// Query passes query to the function Config.AnswerQuery of another member, and returns the result.
// It waits two seconds at most.
func (n *Node) Query(ctx context.Context, id ring.MemberID, query []byte) ([]byte, error) {
	addr, ok := n.peers.resolve(id)
	if !ok {
		return nil, errors.New("the member's address is not known")
	}
	a, err := n.ask(ctx, addr, callQuery, callRequest{Query: query})
	if replica.ReasonOf(err) == replica.ReasonUnknownCall {
		return nil, ErrNoQueries
	}
	if err == nil && a.From != id {
		return nil, errors.New("another member answered at the member's last known address")
	}
	return a.Reply, err
}

func (n *Node) answerQuery(q callRequest) (callResponse, error) {
	if n.config.AnswerQuery == nil {
		return callResponse{}, replica.ReasonUnknownCall.Errorf("this member does not support status queries")
	}
	reply, err := n.config.AnswerQuery(q.Query)
	return callResponse{From: n.id, Reply: reply}, err
}
