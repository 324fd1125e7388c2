package proctest

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/wait"
)

// Cluster is some members of one cluster.
type Cluster struct {
	Members []*Process
	t       testing.TB
}

// Start starts n members on 127.0.0.1, joins them, and gives them the
// partitions.
func Start(t testing.TB, n int, args ...string) *Cluster {
	t.Helper()
	return StartWith(t, n, Args(args...))
}

// defaultPartitions is small, so that clusters start quickly.
const defaultPartitions = 32

// StartWith does what Start does, with options for each member.
func StartWith(t testing.TB, n int, options ...Option) *Cluster {
	t.Helper()
	return StartPartitioned(t, n, defaultPartitions, options...)
}

// StartPartitioned does what Start does, with the given number of partitions.
func StartPartitioned(t testing.TB, n, partitions int, options ...Option) *Cluster {
	t.Helper()
	dir := t.TempDir()
	c := Of(t)
	for i := range n {
		p := New(t, fmt.Sprintf("m%d", i), filepath.Join(dir, fmt.Sprint(i)), options...)
		c.Members = append(c.Members, p)
	}
	c.Bootstrap(partitions)
	return c
}

// Of returns the cluster of members that the test has described itself.
func Of(t testing.TB, members ...*Process) *Cluster {
	return &Cluster{Members: members, t: t}
}

// Bootstrap starts the members as a new cluster with up to three replicas, and returns when all of
// them serve. The flags are for the first member only.
func (c *Cluster) Bootstrap(partitions int, flags ...string) {
	c.t.Helper()
	replicas := min(3, len(c.Members))
	c.Members[0].Start(append(process.BootstrapArgs(replicas, partitions), flags...)...)
	for _, m := range c.Members[1:] {
		m.Start("--join", c.Members[0].At.GRPC)
	}
	c.Commit()
	c.WaitServing()
}

// Commit gives the members the partitions.
func (c *Cluster) Commit() {
	c.t.Helper()
	admin := Admin(c.t, c.Members[0])
	wait.For(c.t, "all members to be known and the first ring to be committed", func(ctx context.Context) error {
		return process.CommitFirst(ctx, admin, len(c.Members))
	})
}

// WaitServing waits until every member that runs has the ring and sees all
// others that run.
func (c *Cluster) WaitServing() {
	c.t.Helper()
	running := len(c.Addrs())
	for _, m := range c.Members {
		if !m.Running() {
			continue
		}
		admin := Admin(c.t, m)
		wait.For(c.t, m.Name+" to serve and see the others", func(ctx context.Context) error {
			status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
			if err != nil {
				return err
			}
			return process.CheckServing(status, running)
		})
	}
}

// Addrs are the gRPC addresses of the members that run.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, m := range c.Members {
		if m.Running() {
			addrs = append(addrs, m.At.GRPC)
		}
	}
	return addrs
}

// Client returns a client of the members that run.
func (c *Cluster) Client() *client.Client {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Within)
	defer cancel()
	config := client.DefaultConfig()
	config.TLSDir = c.Members[0].ClientTLSDir
	cl, err := client.DialConfig(ctx, config, c.Addrs()...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// Conn returns a connection to one member.
func Conn(t testing.TB, p *Process) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(p.At.GRPC, grpc.WithTransportCredentials(Credentials(t, p.ClientTLSDir)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// Admin returns the Admin service of one member.
func Admin(t testing.TB, p *Process) ringdv1.AdminClient {
	t.Helper()
	return ringdv1.NewAdminClient(Conn(t, p))
}

// KV returns the KV service of one member: requests go to it and no other.
func KV(t testing.TB, p *Process) ringdv1.KVClient {
	t.Helper()
	return ringdv1.NewKVClient(Conn(t, p))
}

// Status is what a member says of itself and the cluster.
func Status(t testing.TB, p *Process) *ringdv1.StatusResponse {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Within)
	defer cancel()
	s, err := Admin(t, p).Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
