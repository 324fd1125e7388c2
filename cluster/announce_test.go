package cluster

import (
	"testing"
	"time"
)

// Followers apply a command without waiting until the leader repeats its commit index.
func TestCommitsAreAnnounced(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3, func(c *Config) {
		c.heartbeat, c.commitTimeout = 0, time.Hour // with the default heartbeat, a busy machine causes no election
	})
	leader := leaderOf(t, hosts)
	createType(t, leader, "announced")
	for _, h := range hosts {
		h.await("its log has applied the command", func() bool {
			s := h.node.consensus.logged.Load()
			return s != nil && s.Version >= leader.node.State().Version
		})
	}
}
