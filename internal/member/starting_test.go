package member

import (
	"context"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/testing/redistest"
)

// A member accepts connections long before it has all its parts. A handler that used a missing part would end the process.
func TestStartingMemberSurvivesEveryRequest(t *testing.T) {
	t.Parallel()
	config := configOf(t, "a") // without TLS, so that no check of logins refuses the requests first
	config.Replicas = 1
	config.Redis = "127.0.0.1:0"
	first := startConfig(t, config)
	commitAll(t, first, nil)
	operations := securedMember{admin: connectWith(t, first, "")}.allOperations(t)
	stop(t, first)

	m := newMember(first.config, nil)
	t.Cleanup(func() { must(t, m.Close()) })
	must(t, m.openHost(t.Context()))
	for _, stage := range []struct {
		name  string
		reach func(context.Context) error
	}{
		{"with ports", m.openPorts},
		{"in the cluster", func(ctx context.Context) error { return errOf(m.enterCluster(ctx)) }},
		{"with a store", func(ctx context.Context) error {
			m.learnTime(ctx, true)
			return m.openToRequests(ctx, true)
		}},
	} {
		must(t, stage.reach(t.Context()))
		t.Run(stage.name, func(t *testing.T) { sendEveryRequest(t, m, operations) })
	}
}

// sendEveryRequest sends the operations on all routes of the gRPC port, and every Redis command. Each needs an answer.
func sendEveryRequest(t *testing.T, m *Member, operations []operation) {
	var all sync.WaitGroup // some requests wait for seconds before they are refused
	defer all.Wait()
	start := func(name string, send func(*testing.T)) { all.Go(func() { t.Run(name, send) }) }
	caller := &testCaller{conn: connectWith(t, m, "")}
	for _, r := range clientRoutes {
		if !slices.Contains([]string{"own RPC", "pipeline", "batch", "in parts"}, r.name) {
			continue
		}
		for _, op := range operations {
			start(op.name+", "+r.name, func(t *testing.T) {
				if err := r.send(t, caller, op); status.Code(err) == codes.Internal {
					t.Error(err)
				}
			})
		}
	}
	for _, row := range command.All() {
		start(row.Name, func(t *testing.T) {
			if redistest.Dial(t, m.endpoints.Redis).Do(leastRequest(row)) == redistest.Closed {
				t.Error("the connection was closed without an answer")
			}
		})
	}
}
