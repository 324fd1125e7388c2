package rights_test

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestCallersWithoutGrantsAreLimited(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	t.Run("a stranger takes no client's place", s.testStrangerIsNoClient)
	t.Run("health calls without a request", s.testStalledHealthCalls)
	t.Run("health watches", s.testHealthWatches)
	t.Run("changes of the own password", s.testManyActs)
}

// sendHeaders begins a call, and sends no request.
func sendHeaders(t *testing.T, conn *grpc.ClientConn, method string) grpc.ClientStream {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, method)
	expect.NoError(t, err)
	return stream
}

func (s securedMember) testStrangerIsNoClient(t *testing.T) {
	before, stranger := membertest.Connections(s.Member, "grpc", connlimit.Client).Open, s.As(t, "")
	for method, want := range map[string]codes.Code{
		ringdv1.KV_Get_FullMethodName:      codes.Unauthenticated,
		ringdv1.KV_Pipeline_FullMethodName: codes.Unauthenticated,
		"/no.Such/Method":                  codes.Unimplemented,
	} {
		expect.Equal(t, method, status.Code(sendHeaders(t, stranger, method).RecvMsg(new(ringdv1.GetResponse))), want)
	}
	expect.Equal(t, "clients after calls without a login", membertest.Connections(s.Member, "grpc", connlimit.Client).Open, before)

	expect.NoError(t, s.logIn(t, "admin", membertest.AdminPassword))
	keys, err := ringdv1.NewKVClient(s.As(t, "admin")).ListKeys(t.Context(), &ringdv1.ListKeysRequest{Bucket: []byte("b")})
	expect.NoError(t, err)
	expect.NoError(t, expect.ErrOf(keys.Recv()))
	expect.Equal(t, "clients after a call and a stream with logins", membertest.Connections(s.Member, "grpc", connlimit.Client).Open, before+2)
}

func (s securedMember) testStalledHealthCalls(t *testing.T) {
	stranger := s.As(t, "")
	var stalled []grpc.ClientStream
	for range membertest.HealthAwaitedMax {
		stalled = append(stalled, sendHeaders(t, stranger, healthpb.Health_Check_FullMethodName))
	}
	expect.NoError(t, expect.ErrOf(healthpb.NewHealthClient(stranger).Check(t.Context(), &healthpb.HealthCheckRequest{})))
	expect.Equal(t, "the end of the oldest call", status.Code(stalled[0].RecvMsg(new(healthpb.HealthCheckResponse))), codes.Canceled)
}

func (s securedMember) testHealthWatches(t *testing.T) {
	stranger := healthpb.NewHealthClient(s.As(t, ""))
	watch := func(ctx context.Context) error {
		stream, err := stranger.Watch(ctx, &healthpb.HealthCheckRequest{})
		expect.NoError(t, err)
		return expect.ErrOf(stream.Recv())
	}
	ctx, cancel := context.WithCancel(t.Context())
	for range membertest.HealthWatchesMax {
		expect.NoError(t, watch(ctx))
	}
	expect.RefusedWith(t, watch(ctx), codes.ResourceExhausted, "health watches")
	cancel()
	wait.Until(t, "ended watches make room", func() bool { return watch(t.Context()) == nil })
}

func (s securedMember) testManyActs(t *testing.T) {
	// The requests lack a password. They count all the same, and cost no hash.
	isSlowed := func(c ringdv1.AccountsClient) bool {
		for range 200 {
			if _, err := c.SetPassword(t.Context(), &ringdv1.SetPasswordRequest{Name: "app"}); status.Code(err) != codes.InvalidArgument {
				expect.RefusedWith(t, err, codes.ResourceExhausted, "too many administrative changes")
				return true
			}
		}
		return false
	}
	expect.Equal(t, "a user is slowed", isSlowed(ringdv1.NewAccountsClient(s.NewUser(t, "app", nil))), true)
	expect.Equal(t, "an administrator is slowed", isSlowed(s.Accounts), false)
}
