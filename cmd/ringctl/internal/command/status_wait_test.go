package command

import (
	"strings"
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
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

func TestStatusWaitsForAllReports(t *testing.T) {
	silent := &ringdv1.HealthResponse{Summary: "no report from node2", Unanswered: node2Silent}
	startMonitored(t, silent).fails(exit.Unavailable, "member node2 has not reported: it is dead", "status", "--wait", "1ms")
	// The members of the fake cluster always have a warning.
	hasAll(t, startMonitored(t, nil, silent, &ringdv1.HealthResponse{Well: true}).ok("status", "--wait", "1h"), "no alarm, but 1 warning")

	// Waiting would not change an alarm.
	hasAll(t, startMonitored(t, alarmed("disk_low")).ok("status", "--wait", "1m"), "disk_low")
}

func TestStatusWaitsForLostData(t *testing.T) {
	rebuilding := &ringdv1.HealthResponse{Incomplete: "16 partitions are incomplete at node2"}
	s := startMonitored(t, rebuilding)
	s.fails(exit.Unavailable, "16 partitions are incomplete at node2", "status", "--wait", "1ms")
	s.fails(exit.Unavailable, "16 partitions are incomplete at node2", "alarms")
	startMonitored(t, rebuilding, &ringdv1.HealthResponse{Well: true}).ok("status", "--wait", "1h")
}

func TestStatusDoesNotWaitForAGateway(t *testing.T) {
	s := startMonitored(t, &ringdv1.HealthResponse{Unanswered: node2Silent})
	s.cluster.SetMembership(fakecluster.Membership{Change: func(all []*ringdv1.Member) {
		all[2].Role, all[2].Liveness = "gateway", ringdv1.Member_DEAD
	}})
	hasAll(t, s.ok("status", "--wait", "1m"), "1 dead")
}

func TestStatusOfALargeCluster(t *testing.T) {
	s := &session{t: t, cluster: fakecluster.New(t, 36), in: strings.NewReader("")}
	s.cluster.SetMembership(fakecluster.Membership{Change: func(all []*ringdv1.Member) {
		for i, m := range all {
			m.Zone, m.State = "east", "joined"
			if i >= 24 {
				m.Zone, m.Liveness = "west", ringdv1.Member_DEAD
			}
		}
	}})
	hasAll(t, s.ok("status"), "24: 24 alive", "12: 0 alive, 12 dead", "26 members, of which 2 need attention")
	if brief, all := strings.Count(s.ok("status"), "joined"), strings.Count(s.ok("status", "--all"), "joined"); brief != 10 || all != 36 {
		t.Errorf("%d members are listed, and %d with --all", brief, all)
	}
}
