package member

import (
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

// isSilent reports whether a member is silent. Nobody is if s is nil.
func (s *silence) isSilent(id ring.MemberID) bool {
	if s == nil {
		return false
	}
	rounds, ok := s.probes.Load(id)
	return ok && rounds.(*atomic.Int32).Load() >= silentRounds
}

// heard notes that a member has answered another message. Its probe may be stuck behind many others in a busy stream.
func (s *silence) heard(id ring.MemberID) {
	if s == nil {
		return
	}
	if rounds, ok := s.probes.Load(id); ok {
		rounds.(*atomic.Int32).Store(0)
	}
}

// probe probes the other members until this one stops.
func (s *services) probe() { clock.Every(s.ctx, probeEvery, s.probeMembers) }

// probeMembers is one round. It sends a probe to each neighbour or awaited member that has none to answer.
func (s *services) probeMembers() {
	pl := s.placement()
	if pl.IsEmpty() {
		return
	}
	probes := &s.silence.probes
	for id := range pl.Agreed.Members {
		_, isAwaited := s.silence.awaited.LoadAndDelete(id)
		if rounds, ok := probes.Load(id); ok {
			rounds.(*atomic.Int32).Add(1)
		} else if (isAwaited || s.peers.IsNeighbour(id)) && s.peers.Reachable(id) {
			probes.Store(id, new(atomic.Int32))
			// A call without a service is refused at once.
			env := replica.Envelope{From: s.dir.ID(), To: id, Deadline: clock.Now().Add(probeWithin), Message: replica.Call{}}
			s.peers.Send(env, func(replica.Envelope, error) { probes.Delete(id) })
		}
	}
}
