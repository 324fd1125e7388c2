package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// follow passes a new cluster state to the vnodes, admission control and background maintenance. It
// also gives the transport the new list of members.
func (m *Member) follow() {
	clusterState := m.node.State()
	m.admitter.Follow(clusterState)
	if !m.isGateway() {
		m.data.Follow(clusterState)
	}
	m.maintenance.Wake()
	m.followMembers()
	m.topics.Follow()
	m.sites.Follow()
	m.quotas.Follow()
}

// setClock passes a new estimate of the time to the vnodes, if there are any.
func (m *Member) setClock(c vnode.Clock) {
	if !m.isGateway() {
		m.data.Vnodes().SetClock(c)
	}
}

// followMembers passes the current members to the transport, along with which of them gossip
// considers alive.
func (f *sharedState) followMembers() {
	clusterState := f.node.State()
	ids := make([]ring.MemberID, 0, len(clusterState.Members))
	for id, other := range clusterState.Members {
		if !other.Gone {
			ids = append(ids, id)
		}
	}
	f.peers.SetPeers(ids)
	f.peers.SetSeen(f.node.Alive())
}

// catchUpWithin bounds one attempt to fetch the cluster state of another member.
const catchUpWithin = 2 * time.Second

// catchUp fetches the cluster state of a member that has a newer ring, unless such a fetch is
// already in flight. It does not block.
func (f *sharedState) catchUp(from ring.MemberID) {
	if _, isInFlight := f.fetching.LoadOrStore(from, true); isInFlight {
		return
	}
	f.running.Go(func() {
		defer f.fetching.Delete(from)
		ctx, cancel := context.WithTimeout(f.ctx, catchUpWithin)
		defer cancel()
		if err := f.node.Fetch(ctx, from); err != nil {
			event.RingUnfetched.Report(f.config.Logger, "member", from, "error", err)
		}
	})
}
