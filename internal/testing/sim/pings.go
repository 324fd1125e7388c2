package sim

import (
	"time"

	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Package quorum looks for these interfaces in its Peers.
var (
	_ liveness.OwnerWatcher       = (*member)(nil)
	_ liveness.CoordinatorWatcher = (*member)(nil)
)

// KeepsWaiting implements liveness.OwnerWatcher.
func (m *member) KeepsWaiting(now time.Time, w liveness.OwnerWait) bool {
	due := m.detector.Ping(now, w)
	keepsWaiting := m.detector.KeepsWaiting(now, w, time.Time{})
	for _, id := range due {
		m.ask(replica.Envelope{From: m.id, To: id, Message: replica.Ping{}}, 0, func(outcome replica.Event) {
			m.detector.Observe(id, outcome, m.w.now.Sub(now))
		})
	}
	return keepsWaiting
}

// CoordinatorHealth implements liveness.CoordinatorWatcher.
func (m *member) CoordinatorHealth(now time.Time, id ring.MemberID, owners []ring.MemberID, isWaiting bool) liveness.Health {
	health := m.detector.CoordinatorHealth(now, id, owners, time.Time{})
	if isWaiting || health != liveness.Healthy {
		m.KeepsWaiting(now, liveness.OwnerWait{Owners: owners, ReadAfter: liveness.AnswerWithin})
	}
	return health
}

// answerPing returns the member's answer to a replica.Ping.
func (m *member) answerPing() (answer replica.PingAnswer) {
	for _, x := range m.executors {
		answer.LastSync = max(answer.LastSync, x.lastSync)
		if len(x.unsynced) > 0 {
			answer.Unsynced = max(answer.Unsynced, m.w.now.Sub(x.unsynced[0]))
		}
	}
	return answer
}
