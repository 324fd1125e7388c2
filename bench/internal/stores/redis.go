package stores

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/ringd/ringd/internal/load"
)

func redisReplicated() Kind {
	return Kind{
		Name: "redis",
		Setup: "Redis " + redisVersion() +
			", a primary and two replicas, appendfsync always, SET and WAIT 1 in one round trip; GET from the primary",
		Missing: func() error {
			if _, err := exec.LookPath("redis-server"); err != nil {
				return errors.New("redis-server is not in PATH: apt-get install redis-server")
			}
			return nil
		},
		Start: startRedis,
	}
}

// redisVersion returns the version of the installed Redis, which prints "... v=7.0.15 ...".
func redisVersion() string {
	told, _ := exec.Command("redis-server", "--version").Output()
	for word := range strings.FieldsSeq(string(told)) {
		if v, ok := strings.CutPrefix(word, "v="); ok {
			return v
		}
	}
	return "(not installed)"
}

type redisCluster struct {
	serverProcesses
	port   int // of the primary
	client *redis.Client
}

func startRedis(ctx context.Context, dir string) (Cluster, error) {
	c, err := startRedisServers(ctx, dir, "redis", members, "always")
	if err != nil {
		return nil, err
	}
	return c, nil
}

func redisClient(port int) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: local(port), PoolSize: load.WorkersMax})
}

// startRedisServers starts a primary and count-1 replicas. The names of their files begin with
// prefix, and fsync is their setting appendfsync.
func startRedisServers(ctx context.Context, dir, prefix string, count int, fsync string) (*redisCluster, error) {
	ports, err := freePorts(count)
	if err != nil {
		return nil, err
	}
	c := &redisCluster{port: ports[0], client: redisClient(ports[0])}
	for i, port := range ports {
		name := prefix + strconv.Itoa(i)
		args := []string{
			"--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--dir", dir,
			"--dbfilename", name + ".rdb", "--appenddirname", name + ".aof", "--appendonly", "yes",
			"--appendfsync", fsync,
			"--repl-diskless-sync-delay", "0",
		}
		if i > 0 {
			args = append(args, "--replicaof", "127.0.0.1 "+strconv.Itoa(ports[0]))
		}
		if err := c.start(dir, name, "redis-server", args...); err != nil {
			_ = c.Close()
			return nil, err
		}
	}
	err = c.ready(ctx, func(ctx context.Context) error {
		info, err := c.client.Info(ctx, "replication").Result()
		if n := strings.Count(info, "state=online"); err == nil && n < count-1 {
			err = fmt.Errorf("waiting for Redis replicas: only %d are connected", n)
		}
		return err
	})
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// Open implements Cluster.
func (c *redisCluster) Open(_ context.Context, space string) (load.Store, error) {
	return funcStore{
		get: func(ctx context.Context, key string) ([]byte, error) {
			value, err := c.client.Get(ctx, space+key).Bytes()
			if errors.Is(err, redis.Nil) {
				return nil, load.ErrMissing
			}
			return value, err
		},
		put: func(ctx context.Context, key string, value []byte) error {
			return setAndWait(ctx, c.client, space+key, value)
		},
	}, nil
}

// setAndWait writes a key, and waits in the same round trip until one replica has it.
func setAndWait(ctx context.Context, client *redis.Client, key string, value any) error {
	both := client.Pipeline()
	both.Set(ctx, key, value, 0)
	copies := both.Do(ctx, "wait", 1, callWithin.Milliseconds())
	if _, err := both.Exec(ctx); err != nil {
		return err
	}
	if n, err := copies.Int(); err != nil || n < 1 {
		return errors.New("WAIT: no replica acknowledged the write")
	}
	return nil
}

// Close implements Cluster.
func (c *redisCluster) Close() error {
	err := c.client.Close()
	c.kill()
	return err
}
