package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// KvrocksMissing returns nil if program, a path or a name in PATH, exists. Otherwise its error says what to install.
func KvrocksMissing(program string) error {
	if _, err := exec.LookPath(program); err != nil {
		return fmt.Errorf("--kvrocks: %w: conda-forge has the package kvrocks", err)
	}
	return nil
}

// StartKvrocks starts one server of Kvrocks, without replicas, that syncs its log before it acknowledges a write.
func StartKvrocks(ctx context.Context, dir, program string) (RedisService, error) {
	const syncs = "rocksdb.write_options.sync"
	ports, err := freePorts(1)
	if err != nil {
		return RedisService{}, err
	}
	path := filepath.Join(dir, "kvrocks.conf")
	if err := os.WriteFile(path, fmt.Appendf(nil, "bind 127.0.0.1\nport %d\ndir %q\n%s yes\n", ports[0], dir, syncs), 0o600); err != nil {
		return RedisService{}, err
	}
	c := &redisCluster{port: ports[0], client: redisClient(ports[0])}
	if err = c.start(dir, "kvrocks", program, "-c", path); err == nil {
		err = c.ready(ctx, func(ctx context.Context) error {
			config, err := c.client.ConfigGet(ctx, syncs).Result()
			if err == nil && config[syncs] != "yes" {
				return errors.New("the server does not sync its log")
			}
			return err
		})
	}
	if err != nil {
		return RedisService{}, errors.Join(err, c.Close())
	}
	version := c.client.InfoMap(ctx, "server").Item("Server", "kvrocks_version")
	return RedisService{Cluster: c, Name: strings.TrimSpace("Kvrocks " + version), Address: local(c.port)}, nil
}
