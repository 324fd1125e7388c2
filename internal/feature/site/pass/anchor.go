package pass

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// partition is a Session's state for one partition of the local site.
type partition struct {
	s     *Session
	id    ring.PartitionID
	cells []*cell
	// anchor is the owner that the session uses for this partition, or zero before the first request.
	// It is kept until it fails, because switching owners aborts the transfers in progress.
	anchor    ring.MemberID
	hasFailed bool
	// isFull is true if p.anchor reported a full disk when its change log was last read.
	isFull bool
}

// ownersNeeded returns how many of n owners a session must reach: the fewest that overlap with
// every majority.
func ownersNeeded(n int) int { return (n + 1) / 2 }

// reachable returns the owners that are up, and makes sure that the owner which the session uses
// (p.anchor) is one of them. It fails if too few are up: this member may be isolated from its site,
// and must not appear to have caught up.
func (p *partition) reachable() (up []ring.MemberID, needed int, _ *replica.Error) {
	config := &p.s.config
	owners := config.Cluster.Owners(p.id)
	up = slices.DeleteFunc(slices.Clone(owners), func(id ring.MemberID) bool {
		return id != config.Self && !config.Cluster.Up(id)
	})
	if needed = max(1, ownersNeeded(len(owners))); len(up) < needed {
		return nil, 0, replica.Errorf(replica.KindUnavailable,
			"only %d of the %d owners of partition %d can be reached", len(up), len(owners), p.id)
	}
	i := slices.Index(up, p.anchor)
	switch {
	case i < 0:
		i = max(0, slices.Index(up, config.Self))
	case p.hasFailed:
		i = (i + 1) % len(up)
	}
	p.hasFailed = false
	if up[i] != p.anchor {
		p.anchor = up[i]
		p.s.fx.Anchors = append(p.s.fx.Anchors, Anchor{Partition: p.id, Owner: p.anchor})
	}
	return up, needed, nil
}

// leaveFullAnchor makes the session switch to the next owner if the current one (p.anchor) has a
// full disk. It does not interrupt a running comparison for that, because the other owners may be
// full too.
func (p *partition) leaveFullAnchor() {
	if p.isFull && !slices.ContainsFunc(p.cells, func(c *cell) bool { return c.flow != nil && c.flow.isComparing }) {
		p.hasFailed, p.isFull = true, false
	}
}

// askAnchor sends m to the anchor (the owner that the session uses for p), and passes the answer to
// the callback.
func (p *partition) askAnchor(m replica.Message, then func(replica.Message)) {
	if _, _, err := p.reachable(); err != nil {
		then(replica.Failure{Err: err})
		return
	}
	p.ask(p.anchor, m, then)
}

func (p *partition) ask(to ring.MemberID, m replica.Message, then func(replica.Message)) {
	s := p.s
	s.lastID++
	s.asked[s.lastID] = func(answer replica.Message) {
		f, isFailure := answer.(replica.Failure)
		if isFailure && f.Err != nil && f.Err.RetryAfter == replica.AskAgain {
			p.ask(to, m, then)
			return
		}
		// KindAborted only means that the owner's vnode has restarted or lost data, which is no reason to
		// switch to another owner.
		if isFailure && to == p.anchor && (f.Err == nil || f.Err.Kind != replica.KindAborted) {
			p.hasFailed = true
		}
		then(answer)
	}
	s.fx.Asks = append(s.fx.Asks, VnodeRequest{ID: s.lastID, To: to, Partition: p.id, Message: m})
}
