package service_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd"
)

// swallowed is the address at which the gateway's messages don't arrive, or nil.
var swallowed atomic.Pointer[string]

// wrapDialer makes the gateway's connections to other members obey swallowed.
func wrapDialer(config *ringd.Config) {
	if config.Name != gateway {
		return
	}
	dial := config.DialMember
	config.DialMember = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return &swallowingConn{Conn: conn, address: address}, nil
	}
}

// swallowingConn drops the DATA frames of HTTP/2, and the frames of a direct connection, while its address is swallowed.
// Pings and heartbeats still pass, so the connection stays open however long the test takes, and only a probe can tell
// that the member does not answer.
type swallowingConn struct {
	net.Conn
	address  string
	isDirect bool   // each write is a frame
	hasBegun bool   // the preface of HTTP/2 has been sent
	unsent   []byte // the beginning of a frame
}

func (c *swallowingConn) swallows() bool {
	to := swallowed.Load()
	return to != nil && *to == c.address
}

func (c *swallowingConn) Write(p []byte) (int, error) {
	// The preface of HTTP/2 is longer than the first write of a direct connection.
	if c.isDirect = c.isDirect || !c.hasBegun && len(p) == 1; c.isDirect {
		if c.swallows() {
			_, err := c.Conn.Write(make([]byte, 4)) // a heartbeat in its place
			return len(p), err
		}
		return c.Conn.Write(p)
	}
	const prefaceBytes, headerBytes, typeData = 24, 9, 0
	for c.unsent = append(c.unsent, p...); len(c.unsent) >= headerBytes; {
		size, isData := prefaceBytes, false
		if h := c.unsent; c.hasBegun {
			size, isData = headerBytes+int(h[0])<<16+int(h[1])<<8+int(h[2]), h[3] == typeData
		}
		if len(c.unsent) < size {
			break
		}
		if !isData || !c.swallows() {
			if _, err := c.Conn.Write(c.unsent[:size]); err != nil {
				return 0, err
			}
		}
		c.hasBegun, c.unsent = true, c.unsent[size:]
	}
	return len(p), nil
}

// swallow drops the gateway's messages to a member until the returned function is called.
func swallow(t *testing.T, member string) (end func()) {
	swallowed.Store(new(cluster.Member(member).Endpoints().GRPC))
	return func() {
		heal := cut(t, gateway) // closes the connections that have lost frames
		swallowed.Store(nil)
		heal()
	}
}

func TestACallPassesOverASilentMember(t *testing.T) {
	key := keysAt(t, "m3", 1)[0]
	defer swallow(t, "m3")()
	if r := accounts.call(t, clientOf(gateway), key, script{Add: 1}); r.N != 2 || r.Member == "m3" {
		t.Errorf("the call is answered with %+v", r)
	}
}
