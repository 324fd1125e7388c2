package stores

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/olric-data/olric"
	"github.com/olric-data/olric/config"

	"github.com/ringd/ringd/internal/load"
)

func olricMaps() Kind {
	return Kind{
		Name: "olric",
		Setup: "Olric " + version("github.com/olric-data/olric") +
			", three members, three replicas, two of which are written and read; in memory only",
		Missing: installed,
		Start:   startOlric,
	}
}

type olricCluster struct {
	serverProcesses
	client *olric.ClusterClient
}

func startOlric(ctx context.Context, dir string) (Cluster, error) {
	ports, err := freePorts(2 * members)
	if err != nil {
		return nil, err
	}
	c := &olricCluster{}
	var addrs []string
	for i := range members {
		if err := c.serve(dir, "olric", i, ports); err != nil {
			_ = c.Close()
			return nil, err
		}
		addrs = append(addrs, local(ports[2*i]))
	}
	settings := config.NewClient()
	settings.PoolSize = load.WorkersMax
	err = c.ready(ctx, func(ctx context.Context) error {
		if c.client == nil {
			client, err := olric.NewClusterClient(addrs, olric.WithConfig(settings),
				olric.WithLogger(log.New(io.Discard, "", 0)))
			if err != nil {
				return err
			}
			c.client = client
		}
		return c.whole(ctx)
	})
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// whole returns nil once every partition has all its replicas.
func (c *olricCluster) whole(ctx context.Context) error {
	if err := c.client.RefreshMetadata(ctx); err != nil {
		return err
	}
	table, err := c.client.RoutingTable(ctx)
	if err != nil {
		return err
	}
	for id, route := range table {
		if n := len(route.PrimaryOwners) + len(route.ReplicaOwners); n < members {
			return fmt.Errorf("partition %d has %d copies", id, n)
		}
	}
	return nil
}

// Open implements Cluster.
func (c *olricCluster) Open(_ context.Context, space string) (load.Store, error) {
	values, err := c.client.NewDMap(space)
	if err != nil {
		return nil, err
	}
	return funcStore{
		get: func(ctx context.Context, key string) ([]byte, error) {
			r, err := values.Get(ctx, key)
			if errors.Is(err, olric.ErrKeyNotFound) {
				return nil, load.ErrMissing
			}
			if err != nil {
				return nil, err
			}
			return r.Byte()
		},
		put: func(ctx context.Context, key string, value []byte) error { return values.Put(ctx, key, value) },
	}, nil
}

// Close implements Cluster.
func (c *olricCluster) Close() error {
	if c.client != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.client.Close(ctx)
	}
	c.kill()
	return nil
}

func serveOlric(ctx context.Context, p serverConfig) error {
	c := config.New("local")
	c.BindAddr, c.BindPort = "127.0.0.1", p.forClients(p.self)
	c.MemberlistConfig.BindAddr, c.MemberlistConfig.BindPort = "127.0.0.1", p.forServers(p.self)
	c.MemberlistConfig.AdvertisePort = p.forServers(p.self)
	c.ReplicaCount = p.count()
	c.WriteQuorum = 2
	c.ReadQuorum = 2
	c.MemberCountQuorum = int32(p.count())
	c.LogLevel, c.LogVerbosity = config.LogLevelWarn, 1
	for i := range p.count() {
		if i != p.self {
			c.Peers = append(c.Peers, local(p.forServers(i)))
		}
	}
	db, err := olric.New(c)
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- db.Start() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
}
