package cluster

import (
	"context"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// NameOf returns the name that the given member uses for itself (see state.Member.OwnName), or ""
// if the member is unknown.
func (b *nodeBase) NameOf(id ring.MemberID) string {
	if s := b.State(); s != nil {
		return s.Members[id].OwnName()
	}
	return ""
}

// checkCaller returns an error if the caller is not authenticated as the sender of q, or as the
// member that q asks to add.
func (n *Node) checkCaller(ctx context.Context, q callRequest) error {
	if n.config.CheckCaller == nil {
		return nil
	}
	err := n.config.CheckCaller(ctx, n.NameOf(q.From))
	if err == nil && q.Member != nil {
		err = n.config.CheckCaller(ctx, q.Member.Name)
	}
	if err != nil {
		// Any other kind of error would shut the caller down, although it only needs a new certificate.
		return replica.Errorf(replica.KindUnavailable, "%v", err)
	}
	return nil
}
