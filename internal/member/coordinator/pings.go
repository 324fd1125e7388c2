package coordinator

import (
	"sync"
	"time"

	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Package quorum type-asserts the Coordinator (its quorum.Peers) to these interfaces.
var (
	_ liveness.OwnerWatcher       = (*Coordinator)(nil)
	_ liveness.CoordinatorWatcher = (*Coordinator)(nil)
)

// lockedFailureDetector is the member's failure detector, with the mutex that guards it.
type lockedFailureDetector struct {
	sync.Mutex
	detector liveness.Detector
}

// KeepsWaiting implements liveness.OwnerWatcher.
func (c *Coordinator) KeepsWaiting(now time.Time, w liveness.OwnerWait) bool {
	heardAt := c.peers.HeardAt(w.For)
	c.pings.Lock()
	due := c.pings.detector.Ping(now, w)
	keepsWaiting := c.pings.detector.KeepsWaiting(now, w, heardAt)
	c.pings.Unlock()
	for _, id := range due {
		c.ping(now, id)
	}
	return keepsWaiting
}

// OwnersHealth sends the pings that are due, and returns the result of [liveness.Detector.Health]. It does not block.
func (c *Coordinator) OwnersHealth(now time.Time, owners []ring.MemberID) liveness.Health {
	heardAt := make([]time.Time, len(owners))
	for i, id := range owners {
		heardAt[i] = c.peers.HeardAt(id)
	}
	c.pings.Lock()
	due := c.pings.detector.Ping(now, liveness.OwnerWait{Owners: owners, ReadAfter: liveness.AnswerWithin})
	health := c.pings.detector.Health(now, owners, heardAt)
	c.pings.Unlock()
	for _, id := range due {
		c.ping(now, id)
	}
	return health
}

// CoordinatorHealth implements liveness.CoordinatorWatcher.
func (c *Coordinator) CoordinatorHealth(
	now time.Time, id ring.MemberID, owners []ring.MemberID, isWaiting bool,
) liveness.Health {
	heardAt := c.peers.HeardAt(id)
	c.pings.Lock()
	health := c.pings.detector.CoordinatorHealth(now, id, owners, heardAt)
	c.pings.Unlock()
	if isWaiting || health != liveness.Healthy {
		c.OwnersHealth(now, owners)
	}
	return health
}

func (c *Coordinator) ping(now time.Time, to ring.MemberID) {
	env := replica.Envelope{From: c.self, To: to, Deadline: now.Add(probeWithin), Message: replica.Ping{}}
	c.Ask(env, 0, func(outcome replica.Event, _ replica.Spent) {
		c.pings.Lock()
		defer c.pings.Unlock()
		c.pings.detector.Observe(to, outcome, time.Since(now))
	})
}

// answerPing returns this member's answer to the replica.Ping in env.
func (c *Coordinator) answerPing(env replica.Envelope) replica.Envelope {
	usage := c.pool.Usage()
	answer := replica.PingAnswer{Unsynced: usage.Unsynced, LastSync: usage.LastSync}
	return replica.Envelope{ID: env.ID, From: c.self, To: env.From, Message: answer}
}
