package stores

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/ringd/ringd/internal/load"
)

func natsKV() Kind {
	return Kind{
		Name: "nats",
		Setup: "NATS JetStream KV " + version("github.com/nats-io/nats-server/v2") +
			", three servers, three replicas, sync always; reads from any replica, which may be stale",
		Missing: installed,
		Start:   startNATS,
	}
}

type natsCluster struct {
	serverProcesses
	conns []*nats.Conn
}

func startNATS(ctx context.Context, dir string) (Cluster, error) {
	ports, err := freePorts(2 * members)
	if err != nil {
		return nil, err
	}
	c := &natsCluster{}
	for i := range members {
		if err := c.serve(dir, "nats", i, ports); err != nil {
			_ = c.Close()
			return nil, err
		}
	}
	err = c.ready(ctx, func(context.Context) error {
		for len(c.conns) < conns {
			at := ports[2*(len(c.conns)%members)]
			one, err := nats.Connect("nats://" + local(at))
			if err != nil {
				return err
			}
			c.conns = append(c.conns, one)
		}
		return nil
	})
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// Open implements Cluster.
func (c *natsCluster) Open(ctx context.Context, space string) (load.Store, error) {
	buckets := make([]jetstream.KeyValue, len(c.conns))
	// The servers refuse buckets until they have a leader.
	err := c.ready(ctx, func(ctx context.Context) error {
		for i, one := range c.conns {
			js, err := jetstream.New(one)
			if err != nil {
				return err
			}
			buckets[i], err = js.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: space, Replicas: members})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("making the bucket: %w", err)
	}
	return funcStore{
		get: func(ctx context.Context, key string) ([]byte, error) {
			ctx, cancel := context.WithTimeout(ctx, callWithin)
			defer cancel()
			entry, err := buckets[share(key, conns)].Get(ctx, key)
			if errors.Is(err, jetstream.ErrKeyNotFound) {
				return nil, load.ErrMissing
			}
			if err != nil {
				return nil, err
			}
			return entry.Value(), nil
		},
		put: func(ctx context.Context, key string, value []byte) error {
			ctx, cancel := context.WithTimeout(ctx, callWithin)
			defer cancel()
			_, err := buckets[share(key, conns)].Put(ctx, key, value)
			return err
		},
	}, nil
}

// Close implements Cluster.
func (c *natsCluster) Close() error {
	for _, one := range c.conns {
		one.Close()
	}
	c.kill()
	return nil
}

func serveNATS(ctx context.Context, p serverConfig) error {
	o := &server.Options{
		ServerName: p.name(p.self), Host: "127.0.0.1", Port: p.forClients(p.self), NoSigs: true,
		JetStream: true, StoreDir: filepath.Join(p.dir, p.name(p.self)), SyncAlways: true,
		Cluster: server.ClusterOpts{Name: "bench", Host: "127.0.0.1", Port: p.forServers(p.self)},
	}
	for i := range p.count() {
		if i != p.self {
			o.Routes = append(o.Routes, &url.URL{Scheme: "nats", Host: local(p.forServers(i))})
		}
	}
	s, err := server.NewServer(o)
	if err != nil {
		return err
	}
	s.ConfigureLogger()
	go s.Start()
	<-ctx.Done()
	s.Shutdown()
	return nil
}
