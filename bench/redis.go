package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/bench/internal/stores"
)

// redisConfig configures the measurements of the Redis port.
type redisConfig struct {
	place
	tables   []string
	rounds   int
	kills    int
	turn     time.Duration
	progress io.Writer
}

var redisTables = []string{"rates", "grpc", "kill", "limits", "large"}

func redisCommand() *cobra.Command {
	var c redisConfig
	cmd := &cobra.Command{
		Use:   "redis",
		Short: "Compare the Redis port with Redis and with gRPC, and try its limits",
		Long: `redis starts three members of ringd for each table. It needs redis-server and
redis-benchmark.

  rates   redis-benchmark, beside Redis with two replicas that syncs every write
  grpc    SET and GET beside puts and gets of strict keys
  kill    the kill of the serving member, beside Redis with Sentinel
  limits  idle connections, malformed requests, huge lengths, an endless script
  large   five times as much data as --memory, at a single member; needs 5 GiB of disk`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			return c.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	c.flags(f)
	f.StringSliceVar(&c.tables, "tables", redisTables, "tables to measure")
	f.IntVar(&c.rounds, "rounds", defaultRounds, "how many turns each store has in each row")
	f.IntVar(&c.kills, "kills", 3, "how often each store is started, and loses its server")
	f.DurationVar(&c.turn, "time", defaultTurn, "about how long each turn is")
	return cmd
}

func (c *redisConfig) run(ctx context.Context) (err error) {
	if err := validateChoice("--tables", c.tables, redisTables); err != nil {
		return err
	}
	if c.rounds < 1 || c.kills < 1 || c.turn < 100*time.Millisecond {
		return fmt.Errorf("--rounds is %d, --kills %d and --time %v: use at least 1, 1 and 100ms", c.rounds, c.kills, c.turn)
	}
	dir, remove, err := c.temporary(ctx)
	if err != nil {
		return err
	}
	defer func() { remove(err) }()
	measure := map[string]func(context.Context, string) (string, error){
		"rates": c.rates, "grpc": c.besideGRPC, "kill": c.kill, "limits": c.limits, "large": c.large,
	}
	results := heading("The Redis port")
	for _, name := range c.tables {
		var text string
		if text, err = measure[name](ctx, dir); err != nil {
			break
		}
		results += text + "\n"
	}
	return errors.Join(err, c.write(results))
}

func (c *redisConfig) startRingd(ctx context.Context, dir, memory string) (*stores.RingdCluster, error) {
	return c.startMembers(ctx, dir, memory, 3)
}

// startMembers starts a cluster in a new directory below dir, and makes the first write through its Redis port.
func (c *redisConfig) startMembers(ctx context.Context, dir, memory string, members int) (*stores.RingdCluster, error) {
	dir, err := os.MkdirTemp(dir, "ringd")
	if err != nil {
		return nil, err
	}
	ringd, err := stores.StartRingd(ctx, dir, stores.RingdConfig{Program: c.ringd, Members: members, Memory: memory, Redis: true})
	if err != nil {
		return nil, err
	}
	client := redisClient(ringd.AsRedis().Address)
	defer client.Close()
	if err := client.Set(ctx, "first", 1, 0).Err(); err != nil {
		return nil, errors.Join(err, ringd.Close())
	}
	return ringd, nil
}

func startRedis(ctx context.Context, dir string, sentinels int) (stores.RedisService, error) {
	dir, err := os.MkdirTemp(dir, "redis")
	if err != nil {
		return stores.RedisService{}, err
	}
	return stores.StartRedisService(ctx, dir, sentinels)
}
