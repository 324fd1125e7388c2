package member_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// grpcOnlyConn passes only gRPC, like a proxy for HTTP/2.
type grpcOnlyConn struct {
	net.Conn
	hasBegun bool
}

func (c *grpcOnlyConn) Write(b []byte) (int, error) {
	if !c.hasBegun && b[0] == peer.DirectFirstByte {
		return 0, errors.New("the connection is not of HTTP/2")
	}
	c.hasBegun = true
	return c.Conn.Write(b)
}

func TestStatusTellsTheWays(t *testing.T) {
	t.Parallel()
	var hasProxy atomic.Bool
	m := membertest.StartWith(t, "a", func(c *member.Config) {
		c.BlockingSyncs = true
		c.DialMember = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil || !hasProxy.Load() {
				return conn, err
			}
			return &grpcOnlyConn{Conn: conn}, nil
		}
	})
	expect.Equal(t, "syncs", m.Self().IO.Syncs, reports.Way{Name: "blocking", Reason: "the configuration asks for it"})
	expect.Equal(t, "transport without other members", m.Self().IO.Transport, reports.Way{})
	for _, c := range []struct {
		name     string
		hasProxy bool
		want     reports.Way
	}{
		{"b", false, reports.Way{Name: "direct"}},
		{"c", true, reports.Way{Name: "grpc", Reason: "no direct connection to c"}},
	} {
		hasProxy.Store(c.hasProxy)
		membertest.StartWith(t, c.name, func(*member.Config) {}, m.Endpoints().GRPC)
		wait.Until(t, "the transport is "+c.want.Name, func() bool { return m.Self().IO.Transport == c.want })
	}
}
