package member_test

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// writesAcross calls act while a gRPC client without retries writes through the first of the members that accepts its
// connection. It returns the first error of a write.
func writesAcross(t *testing.T, act func(), members ...*membertest.Member) error {
	names, addresses := manual.NewBuilderWithScheme("members"), resolver.State{}
	for _, m := range members {
		addresses.Addresses = append(addresses.Addresses, resolver.Address{Addr: m.Endpoints().GRPC})
	}
	names.InitialState(addresses)
	conn, err := grpc.NewClient("members:///", grpc.WithResolvers(names), grpc.WithTransportCredentials(insecure.NewCredentials()))
	expect.NoError(t, err)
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
				if _, err := ringdv1.NewKVClient(conn).Put(t.Context(), &ringdv1.PutRequest{Key: k, Options: &ringdv1.WriteOptions{Timeout: membertest.Patient}}); err != nil {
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
	a := membertest.StartCluster(t, 1).Members[0]
	started := 0
	startGateway := func() *membertest.Member {
		started++
		g := membertest.StartWith(t, fmt.Sprint("front", started), func(c *member.Config) {
			c.Role = state.RoleGateway
			c.SetGoAwayWithin(wait.Within)
		}, a.Endpoints().GRPC)
		awaitReadiness(t, "the gateway is ready", g, true)
		return g
	}
	t.Run("with a connection that stays silent", func(t *testing.T) {
		g := startGateway()
		silent, err := net.Dial("tcp", g.Endpoints().GRPC)
		expect.NoError(t, err)
		defer silent.Close()
		expect.NoError(t, writesAcross(t, func() { membertest.Stop(t, g) }, g, a))
	})
	t.Run("of a gateway that takes itself out", func(t *testing.T) {
		g := startGateway()
		expect.NoError(t, writesAcross(t, func() { expect.NoError(t, g.Drain(t.Context())) }, g, a))
		expect.Equal(t, "the gateway's end", wait.Receive(t, "Failed", g.Failed()), cluster.ErrLeft)
		_, listed := a.State().MemberNamed(g.Name())
		expect.Equal(t, "the gateway is still listed", listed, false)
		membertest.Stop(t, g)
		again := restart(t, g, a.Endpoints().GRPC)
		awaitReadiness(t, "it serves again with its directory and name", again, true)
		expect.Equal(t, "name", a.State().NameOf(again.ID), g.Name())
	})
}

func TestAStoppingMemberEndsHTTPRequestsAndRefusesNewOnes(t *testing.T) {
	m := membertest.StartAlone(t, func(c *member.Config) { c.SetGoAwayWithin(wait.Within) })
	writing, idle := membertest.DialHTTP(t, m), membertest.DialHTTP(t, m)
	membertest.HTTPAnswers(t, idle.Get(membertest.HTTPKey), 200, "")
	membertest.HTTPAnswers(t, writing.Exchange("PUT "+membertest.HTTPKey+" HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n"), 100, "")
	stopped := wait.Async(m.Close)
	var refusal string
	wait.Until(t, "new requests are refused", func() bool {
		refusal = idle.Get(membertest.HTTPKey)
		return !strings.HasPrefix(refusal, "200")
	})
	written := writing.Exchange("v")
	expect.NoError(t, wait.Receive(t, "the stop", stopped))
	membertest.HTTPAnswers(t, refusal, 503, `stopping: use another one","maybe_applied":false`)
	membertest.HTTPAnswers(t, written, 204, "")
}
