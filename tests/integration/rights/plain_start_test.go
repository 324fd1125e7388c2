package rights_test

import (
	"context"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A member of a cluster with accounts is restarted with --tls-transition. It already listens while it asks the others
// for news, before its start fails.
func TestFailingStartServesNoPlainMember(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	expect.NoError(t, err)
	defer silent.Close()
	config := s.Config
	config.TLSTransition, config.AdminPasswordFile = true, ""
	config.Listen, config.Bootstrap, config.Join = s.Endpoints().GRPC, false, []string{silent.Addr().String()}
	expect.NoError(t, s.Close())

	// The start may fail before the call arrives, or find its port taken. Then the test starts the member again.
	wait.Until(t, "the starting member answers", func() bool {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			_, err := member.Start(ctx, config)
			cancel()
			ended <- err
		}()
		err = callAsPlainMember(ctx, config.Listen)
		cancel()
		t.Log("the start ended:", <-ended)
		return status.Code(err) != codes.Canceled && status.Code(err) != codes.Unavailable
	})
	expect.RefusedWith(t, err, codes.Unauthenticated, "members have to use TLS")
}

func callAsPlainMember(ctx context.Context, addr string) error {
	const pause = 10 * time.Millisecond
	eager := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: time.Minute}
	conn, err := grpc.NewClient(addr, grpc.WithConnectParams(eager), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	return expect.ErrOf(peerpb.NewPeerClient(conn).Control(ctx, &peerpb.ControlRequest{}, grpc.WaitForReady(true)))
}
