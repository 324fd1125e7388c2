package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/event"
	"github.com/ringd/ringd/ring"
)

// follow passes a new agreed state to the vnodes, the admitter and the keeper, and connects the transport to the
// members in it.
func (m *Member) follow() {
	agreed := m.node.State()
	m.admitter.follow(agreed)
	m.data.follow(agreed)
	m.keeper.rouse()
	m.topics.follow()
	ids := make([]ring.MemberID, 0, len(agreed.Members))
	for id, other := range agreed.Members {
		if !other.Gone {
			ids = append(ids, id)
		}
	}
	m.peers.SetPeers(ids)
}

// catchUpWithin bounds one attempt to fetch the agreed state of another member.
const catchUpWithin = 2 * time.Second

// catchUp fetches the agreed state of a member that has a newer ring. It does not block.
func (f *foundation) catchUp(from ring.MemberID) {
	f.running.Go(func() {
		ctx, cancel := context.WithTimeout(f.ctx, catchUpWithin)
		defer cancel()
		if err := f.node.Fetch(ctx, from); err != nil {
			event.RingUnfetched.Report(f.config.Logger, "member", from, "error", err)
		}
	})
}
