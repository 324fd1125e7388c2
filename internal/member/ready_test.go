package member

import (
	"net/http"
	"testing"
	"time"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/ringd/ringd/internal/testing/wait"
)

// awaitReadiness waits until /readyz and gRPC's health service both give the wanted answer.
func awaitReadiness(t *testing.T, what string, m *Member, want bool) {
	t.Helper()
	health := healthpb.NewHealthClient(connectWith(t, m, ""))
	wait.Until(t, what, func() bool {
		r, err := health.Check(t.Context(), new(healthpb.HealthCheckRequest))
		return err == nil && (r.Status == healthpb.HealthCheckResponse_SERVING) == want && (readyStatus(m) == http.StatusOK) == want
	})
}

func readyStatus(m *Member) int { return httpStatus(m.servers, "/readyz", "127.0.0.1:1") }

// restart starts a closed member again at other ports. It does not wait for its start to be agreed on.
func restart(t *testing.T, m *Member, join ...string) *Member {
	t.Helper()
	c := m.config
	c.Bootstrap, c.Join, c.StartWithin, c.Logger = false, join, time.Millisecond, discard
	return startConfig(t, c)
}

func TestReadyOnlyWithAQuorum(t *testing.T) {
	t.Parallel()
	all := startCluster(t, 3).members
	stop(t, all[2])
	awaitReadiness(t, "two of three are ready", all[0], true)
	stop(t, all[1])
	awaitReadiness(t, "the last member is not ready", all[0], false)
	stop(t, all[0])

	a := restart(t, all[0])
	equal(t, "/readyz of a member that has reached nobody", readyStatus(a), http.StatusServiceUnavailable)
	says(t, errOf(a.ready()), "reaches 1 of 3 storage members, and needs 2")
	b := restart(t, all[1], a.Endpoints().GRPC)
	awaitReadiness(t, "the first is ready with the second", a, true)
	awaitReadiness(t, "the second is ready", b, true)
}

// With one replica, a member alone is a quorum for its own keys. After a restart it still has to meet another.
func TestNotReadyAloneWithOneReplica(t *testing.T) {
	t.Parallel()
	a := startMemberWith(t, "a", func(c *Config) { c.Replicas = 1 })
	commitAll(t, a, nil)
	awaitReadiness(t, "a cluster of one is ready", a, true)
	b := startMember(t, "b", a.Endpoints().GRPC)
	stop(t, b)
	awaitReadiness(t, "the running member stays ready", a, true)
	stop(t, a)
	equal(t, "/readyz", readyStatus(restart(t, b)), http.StatusServiceUnavailable)
}
