package member

import (
	"context"

	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// FeedType implements feed.Backend.
func (m *Member) FeedType(ctx context.Context, name string) (replica.BucketType, error) {
	t, err := m.BucketType(ctx, name)
	if err != nil || t.Feed.IsOn() {
		return t, err
	}
	if err := m.node.Refresh(ctx); err != nil {
		return t, replica.Errorf(replica.KindUnavailable,
			"bucket type %q keeps no change feed according to this member, and the leader could not be asked for a newer cluster state: %v",
			name, err)
	}
	return m.BucketType(ctx, name)
}

// Changes implements feed.Backend.
func (m *Member) Changes(ctx context.Context, p ring.PartitionID, ask replica.Changes) (quorum.Changes, error) {
	c, leave, err := m.enter()
	if err != nil {
		return quorum.Changes{}, err
	}
	defer leave()
	return c.Changes(ctx, p, ask)
}

// FeedWaits implements feed.WaitingBackend.
func (m *Member) FeedWaits() *feed.ChangeWaiter { return m.waits }

// awaitChanges handles another member's long poll for new entries of change feeds. The poll bypasses
// admission control, and is answered by a callback, so no goroutine waits for it.
func (h *peerHandler) awaitChanges(env replica.Envelope, wait replica.AwaitChanges, reply func(replica.Envelope)) {
	h.waits.Await(env.From, wait, func(answer replica.Message) { reply(answerTo(env, answer)) })
}

// feedPeers implements feed.Peers.
type feedPeers struct{ m *Member }

func (f feedPeers) Owners(p ring.PartitionID) ([]ring.MemberID, ring.Epoch) {
	r := f.m.node.State().Ring
	return r.Owners(p), r.OwnersChanged(p)
}

func (f feedPeers) Up(id ring.MemberID) bool {
	c := f.m.coordinating.Load()
	return c != nil && c.Reaches(id)
}

func (f feedPeers) Send(r wake.Request, done func(replica.Message)) {
	self := f.m.dir.ID()
	if r.To == self {
		f.m.waits.Await(self, r.Message, done)
		return
	}
	env := replica.Envelope{From: self, To: r.To, Deadline: r.Deadline, Message: r.Message}
	f.m.peers.Send(env, func(answer replica.Envelope, _ error) { done(answer.Message) })
}

// watchGroups keeps the status of the change feeds' consumer groups (m.groups) up to date until the
// member stops.
func (m *Member) watchGroups() {
	m.groups.Run(request.OwnWork(m.ctx), feed.GroupManager{Backend: m, Cluster: m}, func() bool {
		// Only one member monitors the consumer groups: the live one with the lowest ID. This choice
		// works without a raft leader.
		members := m.node.State().Members
		for id, isUp := range m.node.Alive() {
			other, isMember := members[id]
			isEligible := isUp && isMember && !other.Gone
			if isEligible && id.Compare(m.dir.ID()) < 0 {
				return false
			}
		}
		return true
	})
}
