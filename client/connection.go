package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/internal/base/clock"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// connection is a gRPC connection, together with the certificates and password that it was opened
// with. When those change, the endpoint opens a new connection, and closes the old one after its
// last call.
type connection struct {
	*grpc.ClientConn
	local   Local // if not nil, the embedded member that serves unary calls
	secrets credentialSet
	traffic *trafficCounter
	calls   atomic.Int64 // number of calls and streams in flight
}

// Invoke implements grpc.ClientConnInterface.
func (c *connection) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if c.local != nil {
		return c.local.Invoke(withTrace(ctx), method, args, reply)
	}
	c.calls.Add(1)
	defer c.calls.Add(-1)
	err := c.ClientConn.Invoke(withTrace(ctx), method, args, reply, opts...)
	c.traffic.discount(reply)
	return err
}

// NewStream implements grpc.ClientConnInterface.
func (c *connection) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	c.calls.Add(1)
	done := sync.OnceFunc(func() { c.calls.Add(-1) })
	stream, err := c.ClientConn.NewStream(withTrace(ctx), desc, method,
		append(slices.Clip(opts), grpc.OnFinish(func(error) { done() }))...)
	if err != nil {
		done()
	}
	return stream, err
}

// retire closes c when it has no more calls, or when ctx ends. It pauses first, because a goroutine
// that has just obtained c may still begin a call.
func (c *connection) retire(ctx context.Context) {
	defer c.Close()
	for clock.Sleep(ctx, openTimeout) {
		if c.calls.Load() == 0 {
			return
		}
	}
}

// conn returns a connection that uses the current certificates and password, opening one if
// necessary.
func (e *endpoint) conn() (*connection, *Error) {
	newest := e.c.secrets()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.closed {
		return nil, &Error{Code: CodeUnavailable, Address: e.address, cause: ErrClosed}
	}
	if old := e.mu.cc; old != nil && old.secrets != newest {
		e.mu.cc = nil
		e.wg.Go(func() { old.retire(e.ctx) })
		e.wakeWriter() // an idle stream would keep the old connection open
	}
	if e.mu.cc == nil {
		target := e.address
		if e.c.local != nil {
			target = "passthrough:///local"
		}
		cc, err := grpc.NewClient(target, append(e.credentials(newest), e.c.config.dialOptions()...)...)
		if err != nil {
			return nil, invalid("address", fmt.Sprintf("%q: %v", e.address, err))
		}
		e.mu.cc = &connection{ClientConn: cc, local: e.c.local, secrets: newest, traffic: &e.traffic}
		e.mu.ccBegan = e.c.now()
	}
	return e.mu.cc, nil
}

// busy reports whether calls are in flight on the endpoint's connection.
func (e *endpoint) busy() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.mu.cc != nil && e.mu.cc.calls.Load() > 0
}

// credentials returns the options that secure a connection, count its bytes, and authenticate its calls.
func (e *endpoint) credentials(s credentialSet) []grpc.DialOption {
	transport := e.c.config.Credentials
	if s.bundle != nil {
		transport = tlsHandshaker{credentials.NewTLS(nil), e, s.bundle}
	} else if transport == nil {
		transport = insecure.NewCredentials()
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(countingCredentials{transport, &e.traffic})}
	if s.password != "" {
		options = append(options, grpc.WithPerRPCCredentials(newBasicAuth(e.c.config.User, s.password)))
	}
	return options
}
