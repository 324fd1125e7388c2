package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// askClocksEvery is the pause before a starting gateway asks for the time again.
const askClocksEvery = 100 * time.Millisecond

// learnTime makes the first estimate of the time. The argument proven says that the agreed state has recorded this start.
//
// A gateway with a proven start has just reached a storage member. If no clock reading arrives in time, that member is most
// likely slow, not away. So the gateway asks again for Config.StartWithin, rather than refuse its first writes with a TTL.
func (m *Member) learnTime(ctx context.Context, proven bool) {
	m.time.Learn(ctx)
	if !proven || m.config.Role != state.RoleGateway {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.config.StartWithin)
	defer cancel()
	for !m.time.Now().Known() && clock.Sleep(ctx, askClocksEvery) {
		m.time.Learn(ctx)
	}
}
