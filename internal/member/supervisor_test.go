package member_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// cuttableDialer makes a member's connections, and can cut them all.
type cuttableDialer struct {
	mu    sync.Mutex
	isCut bool
	conns []net.Conn
}

func (d *cuttableDialer) dial(ctx context.Context, addr string) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isCut {
		return nil, errors.New("the network is partitioned")
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

func (d *cuttableDialer) setCut(isCut bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isCut = isCut
	for _, conn := range d.conns {
		_ = conn.Close()
	}
	d.conns = nil
}

// A removedGateway is a supervised gateway that its cluster has removed during a network partition.
type removedGateway struct {
	*member.Supervisor
	leader, former *membertest.Member
	network        cuttableDialer
	close          func() error
}

// startRemovedGateway calls prepare before the network partition, which lasts until the caller ends it.
func startRemovedGateway(t *testing.T, prepare func(*client.Client)) *removedGateway {
	g := new(removedGateway)
	g.leader = membertest.StartWith(t, "a", func(c *member.Config) {
		c.Bootstrap = false
		c.BootstrapExpect = 1
		c.Replicas = 1
	})
	config := membertest.ConfigOf(t, "front", g.leader.Endpoints().GRPC)
	config.Role = state.RoleGateway
	config.DialMember = g.network.dial
	config.SetRemoveGatewayAfter(4 * time.Second)
	var err error
	g.Supervisor, err = member.Supervise(t.Context(), config)
	expect.NoError(t, err)
	g.close = sync.OnceValue(g.Close)
	t.Cleanup(func() { expect.NoError(t, g.close()) })
	g.former = membertest.Wrap(g.Current())
	prepare(g.Client())

	g.network.setCut(true)
	wait.Until(t, "the gateway is isolated", g.former.Node.IsIsolated)
	expect.NoError(t, g.leader.Node.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: g.former.ID}}))
	return g
}

// interruptRestart lets the gateway learn of its removal, and cuts the network again before it can join.
func (g *removedGateway) interruptRestart(t *testing.T) {
	g.Token() <- struct{}{}
	g.network.setCut(false)
	wait.Until(t, "the gateway knows of its removal", func() bool { return g.former.Node.RemovalWitness() != "" })
	g.network.setCut(true)
	<-g.Token()
	wait.Until(t, "the restart has begun", func() bool { return g.former.IsClosed() })
}

func TestIsolatedGatewayJoinsAgainAndKeepsItsClient(t *testing.T) {
	t.Parallel()
	var c *client.Client
	var news *client.Subscription
	g := startRemovedGateway(t, func(local *client.Client) {
		c = local
		var err error
		news, err = c.Subscribe(t.Context(), "news")
		expect.NoError(t, err)
	})
	g.interruptRestart(t)
	g.network.setCut(false)
	wait.Until(t, "the gateway has restarted or failed", func() bool { return g.Current() != g.former.Member || len(g.Failed()) > 0 })
	if len(g.Failed()) > 0 {
		t.Fatal(<-g.Failed())
	}

	_, err := c.Bucket("b").Put(t.Context(), "k", []byte("v"), client.Overwrite())
	expect.NoError(t, err)
	status, err := c.Admin().Status(t.Context(), &ringdv1.StatusRequest{})
	expect.NoError(t, err)
	joined, _ := g.leader.State().MemberNamed("front")
	expect.Equal(t, "the id of the client's member", status.GetSelf().GetId(), joined.ID.String())
	wait.For(t, "the subscriber to get a message", func(ctx context.Context) error {
		if _, err := c.Publish(ctx, "news", []byte("back")); err != nil {
			return err
		}
		m, err := news.Next(ctx)
		if err == nil && m.Gap != nil {
			return errors.New(m.Gap.Reason)
		}
		return err
	})

	expect.NoError(t, g.close())
	expect.Equal(t, "the new member has stopped", membertest.Wrap(g.Current()).IsClosed(), true)
}

func TestGatewayThatIsDrainedDuringItsRestartLeaves(t *testing.T) {
	t.Parallel()
	g := startRemovedGateway(t, func(*client.Client) {})
	g.interruptRestart(t)
	g.network.setCut(false)
	expect.NoError(t, g.Drain(t.Context()))
	expect.Equal(t, "it has left", errors.Is(wait.Receive(t, "the gateway's end", g.Failed()), cluster.ErrLeft), true)
	wait.Until(t, "the cluster has no gateway", func() bool { return len(g.leader.State().Members) == 1 })
}

func TestGatewayThatStopsDuringItsRestartJoinsWithoutSeeds(t *testing.T) {
	t.Parallel()
	g := startRemovedGateway(t, func(*client.Client) {})
	g.interruptRestart(t)
	expect.NoError(t, g.close())
	g.network.setCut(false)
	config := g.Config()
	config.Join = nil
	front := membertest.StartConfig(t, config)
	joined, _ := front.State().MemberNamed("front")
	expect.Equal(t, "it is a new member", joined.ID != g.former.ID, true)
}
