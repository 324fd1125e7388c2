package stores

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/ringd/ringd/internal/load"
)

// Etcd returns etcd as a store.
func Etcd() Kind {
	return Kind{
		Name: "etcd",
		Setup: "etcd " + version("go.etcd.io/etcd/server/v3") +
			", three members, defaults (a quota of 8 GiB): each put is synced by a majority, reads are linearizable",
		Missing: installed,
		Start:   func(ctx context.Context, dir string) (Cluster, error) { return StartEtcd(ctx, dir) },
	}
}

// StartEtcd starts three members with their data in dir.
func StartEtcd(ctx context.Context, dir string) (*EtcdCluster, error) {
	ports, err := freePorts(2 * members)
	if err != nil {
		return nil, err
	}
	c := &EtcdCluster{}
	for i := range members {
		if err := c.serve(dir, "etcd", i, ports); err != nil {
			_ = c.Close()
			return nil, err
		}
		c.endpoints = append(c.endpoints, local(ports[2*i]))
	}
	if err := c.connect(ctx); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// EtcdCluster is a running cluster of etcd.
type EtcdCluster struct {
	serverProcesses
	endpoints []string
	clients   []*clientv3.Client
}

func (c *EtcdCluster) connect(ctx context.Context) error {
	for range conns {
		one, err := clientv3.New(clientv3.Config{Endpoints: c.endpoints, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		c.clients = append(c.clients, one)
	}
	return c.ready(ctx, func(ctx context.Context) error {
		_, err := c.clients[0].Get(ctx, "none")
		return err
	})
}

// Open implements Cluster.
func (c *EtcdCluster) Open(_ context.Context, space string) (load.Store, error) {
	single := funcStore{
		get: func(ctx context.Context, key string) ([]byte, error) {
			ctx, cancel := context.WithTimeout(ctx, callWithin)
			defer cancel()
			r, err := c.clients[share(key, conns)].Get(ctx, space+key)
			switch {
			case err != nil:
				return nil, err
			case len(r.Kvs) == 0:
				return nil, load.ErrMissing
			}
			return r.Kvs[0].Value, nil
		},
		put: func(ctx context.Context, key string, value []byte) error {
			ctx, cancel := context.WithTimeout(ctx, callWithin)
			defer cancel()
			_, err := c.clients[share(key, conns)].Put(ctx, space+key, string(value))
			return err
		},
	}
	return etcdKeyspace{funcStore: single, clients: c.clients, prefix: space}, nil
}

// Close implements Cluster.
func (c *EtcdCluster) Close() error {
	for _, one := range c.clients {
		_ = one.Close()
	}
	c.kill()
	return nil
}

// etcdQuota is the largest quota that etcd recommends. With its default of 2 GiB, etcd refuses writes
// during a long comparison, because nobody compacts its history.
const etcdQuota = 8 << 30

func serveEtcd(ctx context.Context, p serverConfig) error {
	config := embed.NewConfig()
	config.Name, config.Dir = p.name(p.self), filepath.Join(p.dir, p.name(p.self))
	config.LogLevel = "error"
	config.QuotaBackendBytes = etcdQuota
	at := func(port int) []url.URL { return []url.URL{{Scheme: "http", Host: local(port)}} }
	config.ListenClientUrls, config.AdvertiseClientUrls = at(p.forClients(p.self)), at(p.forClients(p.self))
	config.ListenPeerUrls, config.AdvertisePeerUrls = at(p.forServers(p.self)), at(p.forServers(p.self))
	var all []string
	for i := range p.count() {
		all = append(all, fmt.Sprintf("%s=http://%s", p.name(i), local(p.forServers(i))))
	}
	config.InitialCluster = strings.Join(all, ",")
	e, err := embed.StartEtcd(config)
	if err != nil {
		return err
	}
	defer e.Close()
	select {
	case err := <-e.Err():
		return err
	case <-ctx.Done():
		return nil
	}
}
