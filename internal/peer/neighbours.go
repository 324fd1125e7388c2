package peer

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// A member stays connected to its *neighbours*, so it knows immediately when one of them goes down. In a
// small cluster, all members are neighbours. Any other peer is *distant*: the member dials it with
// the first request, and until then presumes that it is up if gossip sees it.
const (
	// NeighboursMax is the maximum number of peers to which a member stays connected without requests.
	NeighboursMax = 12
	// doubtFor is how long a member waits before it dials an on-demand peer that shows no sign of
	// being up. Without the wait, all members would dial a new member during the few seconds that
	// gossip needs to announce it.
	doubtFor = 15 * time.Second
)

// neighbours returns the members closest to self when all ids are arranged in a circle, half of
// them on each side. The relation is symmetric, so two neighbours can share a connection. The given
// slice must be sorted, and must not contain self.
func neighbours(self ring.MemberID, others []ring.MemberID) []ring.MemberID {
	if len(others) <= NeighboursMax {
		return others
	}
	at, _ := slices.BinarySearchFunc(others, self, ring.MemberID.Compare)
	near := make([]ring.MemberID, NeighboursMax)
	for i := range near {
		near[i] = others[(len(others)+at-NeighboursMax/2+i)%len(others)]
	}
	return near
}

// SetPeers sets the members of the cluster, and connects to those that are this member's neighbours
// (see IsNeighbour). It closes the streams to members that are not in ids, and fails their requests
// in flight with ErrBroken. Sending to such a member reconnects to it.
func (t *Transport) SetPeers(ids []ring.MemberID) {
	others := slices.DeleteFunc(slices.Clone(ids), func(id ring.MemberID) bool { return !t.isOther(id) })
	slices.SortFunc(others, ring.MemberID.Compare)
	t.peers.Store(int64(len(others)))
	near := neighbours(t.config.Self, others)
	for _, id := range others {
		l, isNear := t.link(id), slices.Contains(near, id)
		l.distant.Store(!isNear)
		l.wasNamed.Store(true)
		if isNear {
			l.begin()
		}
	}
	for _, l := range t.links() {
		if _, isNamed := slices.BinarySearchFunc(others, l.id, ring.MemberID.Compare); !isNamed {
			l.disconnect()
			t.forgetIfUnused(l)
		}
	}
}

// forgetIfUnused removes the link to a member that has left the cluster, once its streams have ended.
func (t *Transport) forgetIfUnused(l *peerLink) {
	s := l.stats()
	if !l.wasNamed.Load() || !l.isIdle() || s.Incoming > 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.links[l.id] == l {
		delete(t.mu.links, l.id)
		t.mu.forgotten = t.mu.forgotten.plusCounters(s)
	}
}

// SetSeen tells the transport which members gossip sees. Call it after SetPeers, whenever that set
// or the cluster state changes.
func (t *Transport) SetSeen(seen map[ring.MemberID]bool) {
	for _, l := range t.links() {
		isSeen, starts := seen[l.id], t.config.AgreedStarts(l.id)
		wasSeen, startsBefore := l.seen.Swap(isSeen), l.agreedStarts.Swap(starts)
		if isSeen && (!wasSeen || starts != startsBefore) && l.distant.Load() {
			l.resetDownLanes()
		}
	}
}

// Reachable reports whether the given member is connected for client requests, or is presumed to be
// up because gossip sees it. For a neighbour (see IsNeighbour) that was never used, it starts
// connecting.
func (t *Transport) Reachable(id ring.MemberID) bool { return t.isOther(id) && t.link(id).reachable() }

// IsNeighbour reports whether the transport stays connected to the given member even without requests.
func (t *Transport) IsNeighbour(id ring.MemberID) bool {
	return t.isOther(id) && !t.link(id).distant.Load()
}

// HeardAt returns when the last frame arrived on the connection that carries clients' requests to
// the given member, or zero if there is no such connection.
func (t *Transport) HeardAt(id ring.MemberID) time.Time {
	if !t.isOther(id) {
		return time.Time{}
	}
	ln := t.link(id).clients
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.mu.session == nil {
		return time.Time{}
	}
	return timeOrigin.Add(time.Duration(ln.mu.session.heard.Load()))
}

func (t *Transport) isOther(id ring.MemberID) bool { return id != t.config.Self && !id.IsZero() }

// reachable implements Transport.Reachable. It is called for every request, so the usual cases take
// no lock.
func (l *peerLink) reachable() bool {
	state := l.clientsState()
	if state == laneUp || l.presumed(state) {
		if l.doubted.Load() != 0 {
			l.doubted.Store(0)
		}
		return true
	}
	if l.distant.Load() && l.counters.incoming.Load() == 0 { // delay dialing, unless the peer has dialed this member
		now := int64(clock.Now().Sub(timeOrigin))
		l.doubted.CompareAndSwap(0, now)
		if since := l.doubted.Load(); state != laneIdle || since == 0 || time.Duration(now-since) < doubtFor {
			return false
		}
	}
	l.begin()
	return l.clientsState() == laneUp
}

// presumed reports whether a peer that is dialed only on demand, and is not connected yet, counts
// as up because gossip sees it. state is the state of l.clients. If this member has no connection
// at all, presumed returns false: the member may be isolated, and gossip would need minutes to
// declare all the others dead.
func (l *peerLink) presumed(state laneState) bool {
	return (state == laneIdle || state == laneConnecting) && l.distant.Load() && l.seen.Load() && l.t.linksUp.Load() > 0
}

// resetDownLanes is called when the peer is back. It changes the peer's request queues from down to
// idle. They then reconnect on demand, so that not all members dial the peer at the same time.
func (l *peerLink) resetDownLanes() {
	for _, ln := range l.lanes {
		ln.mu.Lock()
		ln.mu.forgiven = ln.mu.state == laneDown
		if ln.mu.forgiven {
			ln.kick.notify()
		}
		ln.mu.Unlock()
	}
}
