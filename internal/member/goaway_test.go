package member

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// writesAcross calls act while a gRPC client without retries writes through the first of the members that accepts its
// connection. It returns the first error of a write.
func writesAcross(t *testing.T, act func(), members ...*Member) error {
	names, addresses := manual.NewBuilderWithScheme("members"), resolver.State{}
	for _, m := range members {
		addresses.Addresses = append(addresses.Addresses, resolver.Address{Addr: m.Endpoints().GRPC})
	}
	names.InitialState(addresses)
	conn, err := grpc.NewClient("members:///", grpc.WithResolvers(names), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer conn.Close()
	var (
		writes  atomic.Int64
		ended   atomic.Bool
		failure atomic.Pointer[error]
		writers sync.WaitGroup
	)
	for range 4 {
		writers.Go(func() {
			for !ended.Load() {
				k := &ringdv1.Key{Bucket: []byte("b"), Key: fmt.Append(nil, writes.Add(1))}
				if _, err := ringdv1.NewKVClient(conn).Put(t.Context(), &ringdv1.PutRequest{Key: k, Options: &ringdv1.WriteOptions{Timeout: patient}}); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	defer writers.Wait()
	defer ended.Store(true)
	someMore := func() {
		enough := writes.Load() + 20
		wait.Until(t, "the client has written", func() bool { return writes.Load() > enough })
	}
	someMore()
	act()
	someMore()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}

func TestStockClientSeesNoErrorAtAStop(t *testing.T) {
	t.Parallel()
	a := startCluster(t, 1).members[0]
	started := 0
	startGateway := func() *Member {
		started++
		g := startMemberWith(t, fmt.Sprint("front", started), func(c *Config) {
			c.Role = state.RoleGateway
			c.goAwayWithin = wait.Within
		}, a.Endpoints().GRPC)
		awaitReadiness(t, "the gateway is ready", g, true)
		return g
	}
	t.Run("with a connection that stays silent", func(t *testing.T) {
		g := startGateway()
		silent, err := net.Dial("tcp", g.Endpoints().GRPC)
		must(t, err)
		defer silent.Close()
		must(t, writesAcross(t, func() { stop(t, g) }, g, a))
	})
	t.Run("of a gateway that takes itself out", func(t *testing.T) {
		g := startGateway()
		must(t, writesAcross(t, func() { must(t, g.Drain(t.Context())) }, g, a))
		equal(t, "the gateway's end", receive(t, "Failed", g.Failed()), cluster.ErrLeft)
		_, listed := a.State().MemberNamed(g.Name())
		equal(t, "the gateway is still listed", listed, false)
		stop(t, g)
		again := restart(t, g, a.Endpoints().GRPC)
		awaitReadiness(t, "it serves again with its directory and name", again, true)
		equal(t, "name", a.State().NameOf(again.dir.ID()), g.Name())
	})
}

// After UNAVAILABLE, which a closed connection means too, a stock client would send the write again.
func TestAStopTellsAStockClientThatItsWriteMayBeApplied(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.owner(3, 0), c.owner(3, 1)
	conn, err := grpc.NewClient(a.Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer conn.Close()
	held := hold[replica.Store](t, c.filters[b])
	k := keyIn(a, "default", 3)
	result := async(func() error {
		return errOf(ringdv1.NewKVClient(conn).Put(t.Context(), &ringdv1.PutRequest{
			Key: &ringdv1.Key{Bucket: []byte(k.Bucket), Key: []byte(k.Key)}, Options: &ringdv1.WriteOptions{Timeout: patient},
		}))
	})
	receive(t, "the write at the other owner", held)
	stop(t, a)
	refusedWith(t, receive(t, "the answer", result), codes.DeadlineExceeded, "")
}
