package command

import (
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/fakecluster"
)

func TestStatusWait(t *testing.T) {
	s := start(t)
	var deadFor atomic.Int32 // answers
	s.cluster.SetMembership(fakecluster.Membership{Change: func(all []*ringdv1.Member) {
		if deadFor.Add(-1) >= 0 {
			all[2].Liveness = ringdv1.Member_DEAD
		}
	}})
	deadFor.Store(1000)
	s.fails(exit.Unavailable, "not ready after 1ms: member node2 is not alive", "status", "--wait", "1ms")
	deadFor.Store(10)
	s.ok("status", "--wait", "1h")
	s.fails(exit.Denied, "does not use TLS", "status", "--wait", "1h", "--tls")
}
