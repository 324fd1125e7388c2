package sim

import (
	"time"

	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
)

// Package quorum looks for this interface in its Peers.
var _ liveness.OwnerWatcher = (*member)(nil)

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
