package member

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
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

// TestIsolatedGatewayJoinsAgain: a program keeps its client and sees no failure, if its gateway is
// removed during a network partition.
func TestIsolatedGatewayJoinsAgain(t *testing.T) {
	t.Parallel()
	leader := startMemberWith(t, "a", func(c *Config) {
		c.Bootstrap = false
		c.BootstrapExpect = 1
		c.Replicas = 1
	})
	var network cuttableDialer
	config := configOf(t, "front", leader.Endpoints().GRPC)
	config.Role = state.RoleGateway
	config.DialMember = network.dial
	config.removeGatewayAfter = 4 * time.Second
	front, err := Supervise(t.Context(), config)
	must(t, err)
	t.Cleanup(func() { must(t, front.Close()) })
	former := front.Current()
	c := front.Client()

	network.setCut(true)
	wait.Until(t, "the gateway is isolated", former.node.IsIsolated)
	must(t, leader.node.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: former.dir.ID()}}))
	network.setCut(false)
	wait.Until(t, "the gateway has restarted or failed", func() bool {
		return front.Current() != former || len(front.Failed()) > 0
	})
	if len(front.Failed()) > 0 {
		t.Fatal(<-front.Failed())
	}

	_, err = c.Bucket("b").Put(t.Context(), "k", []byte("v"), client.Overwrite())
	must(t, err)
	status, err := c.Admin().Status(t.Context(), &ringdv1.StatusRequest{})
	must(t, err)
	joined, _ := leader.State().MemberNamed("front")
	equal(t, "the id of the client's member", status.GetSelf().GetId(), joined.ID.String())
}
