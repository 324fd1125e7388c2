package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// askClocksEvery is the pause before a starting gateway asks for the time again.
const askClocksEvery = 100 * time.Millisecond

// learnTime makes the first estimate of the cluster's time, from the other members' clocks.
//
// A gateway without an estimate refuses writes with a TTL, so it retries for Config.StartWithin if
// isRecorded is true. isRecorded says that the cluster state has recorded this start. The gateway
// has then just reached a storage member, which is probably slow rather than down.
func (m *Member) learnTime(ctx context.Context, isRecorded bool) {
	m.time.Learn(ctx)
	if !isRecorded || m.config.Role != state.RoleGateway {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.config.StartWithin)
	defer cancel()
	for !m.time.Now().Known() && clock.Sleep(ctx, askClocksEvery) {
		m.time.Learn(ctx)
	}
}
