package ports

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/ringd/ringd/internal/access/connlimit"
)

type httpClientKey struct{}

// withHTTPClient is an http.Server's ConnContext. It adds the client's address, for sentAfter.
func withHTTPClient(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, httpClientKey{}, connlimit.AddressOf(conn.RemoteAddr()))
}

// sentAfter returns a time before which the request in ctx can't have been sent, or the zero time.
func (c ConnLimiters) sentAfter(ctx context.Context) time.Time {
	if from, isHTTP := ctx.Value(httpClientKey{}).(netip.AddrPort); isHTTP {
		_, answered := c.http.Times(from) // in HTTP/1.1, a request follows the answer to the one before
		return answered
	}
	opened, _ := c.grpc.Times(addressOfCaller(ctx))
	return opened
}
