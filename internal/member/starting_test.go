package member_test

import (
	"context"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
)

// A member accepts connections long before it has all its parts. A handler that used a missing part would end the process.
func TestStartingMemberSurvivesEveryRequest(t *testing.T) {
	t.Parallel()
	config := membertest.ConfigOf(t, "a") // without TLS, so that no check of logins refuses the requests first
	config.Replicas = 1
	config.Redis = "127.0.0.1:0"
	first := membertest.StartConfig(t, config)
	membertest.CommitAll(t, first, nil)
	operations := membertest.Operations(t, membertest.Dial(t, first, ""))
	membertest.Stop(t, first)

	m := member.NewMember(first.Config, nil)
	t.Cleanup(func() { expect.NoError(t, m.Close()) })
	expect.NoError(t, m.OpenHost(t.Context()))
	for _, stage := range []struct {
		name  string
		reach func(context.Context) error
	}{
		{"with ports", m.OpenPorts},
		{"in the cluster", func(ctx context.Context) error { return expect.ErrOf(m.EnterCluster(ctx)) }},
		{"with a store", func(ctx context.Context) error {
			m.LearnTime(ctx, true)
			return m.OpenToRequests(ctx, true)
		}},
	} {
		expect.NoError(t, stage.reach(t.Context()))
		t.Run(stage.name, func(t *testing.T) { sendEveryRequest(t, &membertest.Member{Member: m}, operations) })
	}
}

// sendEveryRequest sends the operations on all routes of the gRPC port, and every Redis command. Each needs an answer.
func sendEveryRequest(t *testing.T, m *membertest.Member, operations []membertest.Operation) {
	var all sync.WaitGroup // some requests wait for seconds before they are refused
	defer all.Wait()
	start := func(name string, send func(*testing.T)) { all.Go(func() { t.Run(name, send) }) }
	conn := membertest.Dial(t, m, "")
	for _, r := range membertest.GRPCRoutes {
		for _, op := range operations {
			start(op.Name+", "+r.Name, func(t *testing.T) {
				if err := r.Send(t, conn, op); status.Code(err) == codes.Internal {
					t.Error(err)
				}
			})
		}
	}
	for _, row := range command.All() {
		start(row.Name, func(t *testing.T) {
			if redistest.Dial(t, m.Endpoints().Redis).Do(membertest.LeastRedisCommand(row)) == redistest.Closed {
				t.Error("the connection was closed without an answer")
			}
		})
	}
}

func TestLoginsOfAMemberWithoutState(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	s.Cancel() // ends the background work, which relies on the state
	s.DirChecked().Store(false)
	defer s.DirChecked().Store(true)
	expect.RefusedWith(t, expect.ErrOf(s.Accounts.WhoAmI(t.Context(), &ringdv1.WhoAmIRequest{})), codes.Unavailable, "can't check logins")
	expect.Equal(t, "/metrics", membertest.HTTPStatus(s.Servers, "/metrics", "127.0.0.1:1"), 503)
}
