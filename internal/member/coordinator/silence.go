package coordinator

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The connection to a member that is frozen or cut off stays open for up to fifteen seconds. Reads and writes ask further
// owners meanwhile. A call can't, because its handler may be slow for good reasons. So in a cluster with services, members
// probe each other, and count a member as down while it is *silent*: while it has a probe to answer, and has answered
// nothing for silentRounds rounds.
// A member probes its neighbours all the time, and any other member only when a call has waited for it.
// Rounds are counted, and not time, so that a pause of this member makes nobody look silent.
const (
	probeEvery   = 500 * time.Millisecond
	silentRounds = 7
	// probeWithin is longer than a dead connection stays open.
	probeWithin = time.Minute
)

// silence knows which members are silent. It is safe for concurrent use.
type silence struct {
	// probes has, for each member with a probe to answer, an *atomic.Int32 with the rounds since the probe was sent.
	probes sync.Map
	// awaited has the members for which a call has waited since the last round.
	awaited sync.Map
}

// isSilent reports whether a member is silent.
func (s *silence) isSilent(id ring.MemberID) bool {
	rounds, ok := s.probes.Load(id)
	return ok && rounds.(*atomic.Int32).Load() >= silentRounds
}

// heard notes that a member has answered another message. Its probe may be stuck behind many others in a busy stream.
func (s *silence) heard(id ring.MemberID) {
	if rounds, ok := s.probes.Load(id); ok {
		rounds.(*atomic.Int32).Store(0)
	}
}

// ProbeMembers probes the other members until ctx ends. It skips each round for which isNeeded returns false.
func (c *Coordinator) ProbeMembers(ctx context.Context, isNeeded func() bool) {
	clock.Every(ctx, probeEvery, func() {
		if isNeeded() {
			c.probeOnce()
		}
	})
}

// probeOnce is one round. It sends a probe to each neighbour or awaited member that has none to answer.
func (c *Coordinator) probeOnce() {
	probes := &c.silence.probes
	for id := range c.node.State().Members {
		_, isAwaited := c.silence.awaited.LoadAndDelete(id)
		if rounds, ok := probes.Load(id); ok {
			rounds.(*atomic.Int32).Add(1)
		} else if (isAwaited || c.peers.IsNeighbour(id)) && c.peers.Reachable(id) {
			probes.Store(id, new(atomic.Int32))
			// A call without a service is refused at once.
			env := replica.Envelope{From: c.self, To: id, Deadline: clock.Now().Add(probeWithin), Message: replica.Call{}}
			c.peers.Send(env, func(replica.Envelope, error) { probes.Delete(id) })
		}
	}
}

// AwaitAnswer waits until answered is closed. It gives up if the member falls silent, so that the client can send the call
// again. A call at most once has nothing to gain from that.
func (c *Coordinator) AwaitAnswer(ctx context.Context, from ring.MemberID, answered <-chan struct{}, atMostOnce bool) error {
	look := time.NewTicker(probeEvery / 2)
	defer look.Stop()
	for atMostOnce || !c.silence.isSilent(from) {
		select {
		case <-answered:
			return nil
		case <-ctx.Done():
			c.silence.awaited.Store(from, true)
			return context.Cause(ctx)
		case <-look.C:
			c.silence.awaited.Store(from, true)
		}
	}
	return errors.New("it has fallen silent")
}
