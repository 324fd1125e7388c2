package client_test

import (
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/resolver"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// onceResolver looks up a name once for each connection, as gRPC does within 30 seconds.
type onceResolver struct{ address atomic.Pointer[string] }

func (r *onceResolver) Build(_ resolver.Target, cc resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	return r, cc.UpdateState(resolver.State{Addresses: []resolver.Address{{Addr: *r.address.Load()}}})
}

func (*onceResolver) Scheme() string                        { return "once" }
func (*onceResolver) ResolveNow(resolver.ResolveNowOptions) {}
func (*onceResolver) Close()                                {}

// If no known address answers, the client looks up the name that it has dialed again.
func TestNameIsLookedUpAgain(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		f.serveRing(0, 0, 0, func(r *ringdv1.RingResponse) { r.Rows, r.Members = nil, nil })
		name := new(onceResolver)
		name.address.Store(&f.members[0].address)
		c := f.client(t, func(c *client.Config) { c.DialOptions = append(c.DialOptions, grpc.WithResolvers(name)) }, "once:///ringd")
		defer c.Close()
		<-time.After(10 * time.Second)
		f.members[0].kill()
		name.address.Store(&f.members[1].address)
		same(t, results(f.taker(t, c)), 1)
	})
}
