package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// TestVoteReturnsWithTheLog checks that a member votes again only when its own log contains its current start.
func TestVoteReturnsWithTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		n := h.node
		check(t, h.dir.SetStarts(state.StartRecord{Count: 1})) // so the missing log counts as lost
		check(t, n.consensus.enterLog())
		lost := func(when string, want bool) {
			clock.Sleep(t.Context(), time.Minute)
			wantEqual(t, "the log is lost "+when, n.LogLost(), want)
		}
		check(t, h.restore(n.State()))
		lost("before the start is counted", true)
		start := startMember(n.ID(), 0, h.addr)
		h.adopt(after(n.State(), start))
		close(n.starts.committed)
		lost("while it lacks the start", true)
		check(t, h.applyEntry(start))
		lost("once it has the start", false)
	})
}
