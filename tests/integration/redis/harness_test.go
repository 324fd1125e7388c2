package redis_test

import (
	"log/slog"
	"testing"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// The tests of TLS and accounts are in tests/integration/rights.

func TestMain(m *testing.M) { leaktest.Main(m) }

// cluster has the members m1, m2, and so on.
type cluster struct{ *devcluster.Cluster }

const clientsMax = 400

func start(t testing.TB, members int) cluster { return startWith(t, members, "127.0.0.1:0") }

func startWith(t testing.TB, members int, sentinel string) cluster {
	started := clustertest.Start(t, devcluster.Config{
		Members: devcluster.Alike(members), Partitions: 8, Logger: slog.New(slog.DiscardHandler),
		Configure: func(c *ringd.Config) {
			c.Redis, c.RedisSentinel, c.ClientsMax = "127.0.0.1:0", sentinel, clientsMax
		},
	})
	c := cluster{started}
	wait.Until(t, "the first write", func() bool { return c.once(t, "m1", "SET first 1") == "OK" })
	return c
}

func (c cluster) dial(t testing.TB, member string) *redistest.Conn {
	return redistest.Dial(t, c.Member(member).Endpoints().Redis)
}

func (c cluster) dialSentinel(t testing.TB, member string) *redistest.Conn {
	return redistest.Dial(t, c.Member(member).Endpoints().RedisSentinel)
}

// once sends a line on a connection of its own.
func (c cluster) once(t testing.TB, member, line string) string {
	conn := c.dial(t, member)
	defer conn.Close()
	return conn.Do(line)
}
