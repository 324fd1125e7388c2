package member_test

import (
	"net/http"
	"testing"
	"time"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// awaitReadiness waits until /readyz and gRPC's health service both give the wanted answer.
func awaitReadiness(t *testing.T, what string, m *membertest.Member, want bool) {
	t.Helper()
	health := healthpb.NewHealthClient(membertest.Dial(t, m, ""))
	wait.Until(t, what, func() bool {
		r, err := health.Check(t.Context(), new(healthpb.HealthCheckRequest))
		return err == nil && (r.Status == healthpb.HealthCheckResponse_SERVING) == want && (readyStatus(m) == http.StatusOK) == want
	})
}

func readyStatus(m *membertest.Member) int {
	return membertest.HTTPStatus(m.Servers, "/readyz", "127.0.0.1:1")
}

// restart starts a closed member again at other ports. It does not wait for its start to be agreed on.
func restart(t *testing.T, m *membertest.Member, join ...string) *membertest.Member {
	t.Helper()
	c := m.Config
	c.Bootstrap, c.Join, c.StartWithin, c.Logger = false, join, time.Millisecond, membertest.Discard
	return membertest.StartConfig(t, c)
}

func TestReadyOnlyWithAQuorum(t *testing.T) {
	t.Parallel()
	all := membertest.StartCluster(t, 3).Members
	membertest.Stop(t, all[2])
	awaitReadiness(t, "two of three are ready", all[0], true)
	membertest.Stop(t, all[1])
	awaitReadiness(t, "the last member is not ready", all[0], false)
	membertest.Stop(t, all[0])

	a := restart(t, all[0])
	expect.Equal(t, "/readyz of a member that has reached nobody", readyStatus(a), http.StatusServiceUnavailable)
	expect.Says(t, expect.ErrOf(a.Ready()), "reaches 1 of 3 storage members, and needs 2")
	b := restart(t, all[1], a.Endpoints().GRPC)
	awaitReadiness(t, "the first is ready with the second", a, true)
	awaitReadiness(t, "the second is ready", b, true)
}

// With one replica, a member alone is a quorum for its own keys. After a restart it still has to meet another.
func TestNotReadyAloneWithOneReplica(t *testing.T) {
	t.Parallel()
	a := membertest.StartWith(t, "a", func(c *member.Config) { c.Replicas = 1 })
	membertest.CommitAll(t, a, nil)
	awaitReadiness(t, "a cluster of one is ready", a, true)
	b := membertest.Start(t, "b", a.Endpoints().GRPC)
	membertest.Stop(t, b)
	awaitReadiness(t, "the running member stays ready", a, true)
	membertest.Stop(t, a)
	expect.Equal(t, "/readyz", readyStatus(restart(t, b)), http.StatusServiceUnavailable)
}
