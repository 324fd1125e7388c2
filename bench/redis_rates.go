package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
)

const (
	redisConnections = 50
	redisKeys        = 10_000
)

var redisValue = strings.Repeat("v", 100)

// redisClient returns a client that sends nothing twice.
func redisClient(address string) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: address, PoolSize: redisConnections, MaxRetries: -1, ReadTimeout: -1})
}

// redisKey returns a key as redis-benchmark makes it of "key:__rand_int__".
func redisKey(i int) string { return fmt.Sprintf("key:%012d", i) }

// redisRow is a command, and how many of it each connection has under way.
type redisRow struct {
	name, command string
	pipeline      int
}

func (r redisRow) String() string { return fmt.Sprintf("%s, pipeline %d", r.name, r.pipeline) }

var redisRows = []redisRow{
	{name: "SET", command: "SET key:__rand_int__ " + redisValue},
	{name: "GET", command: "GET key:__rand_int__"},
	{name: "INCR of one key", command: "INCR counter"},
	{name: "HSET", command: "HSET hash:key:__rand_int__ field " + redisValue},
}

func (c *redisConfig) rates(ctx context.Context, dir string) (string, error) {
	ringd, err := c.startRingd(ctx, dir, "1GiB")
	if err != nil {
		return "", err
	}
	defer ringd.Close()
	other, err := startRedis(ctx, dir, 0)
	if err != nil {
		return "", err
	}
	defer other.Close()
	own, t := ringd.AsRedis(), newTurns[redisRow](c.rounds, c.progress)
	if err := cmp.Or(fillRedis(ctx, own), fillRedis(ctx, other)); err != nil {
		return "", err
	}
	table := figures.Table{Head: []string{"command", "pipeline", own.Name, other.Name, "ringd's rate to Redis's"}}
	for _, r := range redisRows {
		for _, r.pipeline = range []int{1, 16} {
			if err := t.measure(ctx, r, []player{c.benchmarker(own, r), c.benchmarker(other, r)}); err != nil {
				return "", err
			}
			table.Add(r.name, fmt.Sprint(r.pipeline), t.medians(r, own.Name), t.medians(r, other.Name), t.ratio(r, own.Name, other.Name, sample.rate))
		}
	}
	return fmt.Sprintf("Commands per second, the servers' processor time for each, and the p99.\n%s\n\n%s%s", t.method(c.turn), table.String(), t.remarks()), nil
}

func fillRedis(ctx context.Context, s stores.RedisService) error {
	client := redisClient(s.Address)
	defer client.Close()
	_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range redisKeys {
			p.Set(ctx, redisKey(i), redisValue, 0)
			p.HSet(ctx, "hash:"+redisKey(i), "field", redisValue)
		}
		return nil
	})
	return err
}

// benchmarker returns a player that runs redis-benchmark. That program takes a number of requests and no time, so each turn goes
// by the rate of the one before. It fails at the first error that it is answered.
func (c *redisConfig) benchmarker(s stores.RedisService, r redisRow) player {
	host, port, _ := net.SplitHostPort(s.Address)
	inFlight, rate := redisConnections*r.pipeline, 10_000.0
	return player{s.Name, s.Pids(), func(ctx context.Context) (got sample, err error) {
		requests := inFlight * max(4, int(rate*c.turn.Seconds())/inFlight)
		args := fmt.Sprintf("-h %s -p %s --csv -c %d -P %d -r %d -n %d %s", host, port, redisConnections, r.pipeline, redisKeys, requests, r.command)
		before, errBefore := cpu(s.Pids())
		out, err := exec.CommandContext(ctx, "redis-benchmark", strings.Fields(args)...).CombinedOutput()
		after, errAfter := cpu(s.Pids())
		if err = cmp.Or(err, errBefore, errAfter); err == nil {
			got, err = parseBenchmark(string(out))
		}
		if err != nil {
			return got, fmt.Errorf("redis-benchmark: %w: %s", err, out)
		}
		rate, got.micros = got.perSecond, float64((after-before).Microseconds())/float64(requests)
		return got, nil
	}}
}

// parseBenchmark reads the last line of redis-benchmark --csv: the command, its rate, and six latencies.
func parseBenchmark(out string) (got sample, err error) {
	lines := strings.Split(strings.TrimSpace(out), "\n")
	_, numbers, _ := strings.Cut(strings.ReplaceAll(lines[len(lines)-1], `"`, ""), ",")
	var mean, least, p95 float64
	_, err = fmt.Sscanf(numbers, "%f,%f,%f,%f,%f,%f", &got.perSecond, &mean, &least, &got.p50, &p95, &got.p99)
	return got, err
}

// strictRoute is a way to write and read linearizable keys.
type strictRoute struct {
	name string
	do   map[string]func(key string) error // by the name of the row
}

// besideGRPC compares with two routes. Plain calls go to one member, as Redis' clients do. The Go client sends each request to
// the key's first owner, and many in one message.
func (c *redisConfig) besideGRPC(ctx context.Context, dir string) (string, error) {
	ringd, err := c.startRingd(ctx, dir, "1GiB")
	if err != nil {
		return "", err
	}
	defer ringd.Close()
	conn, err := grpc.NewClient(ringd.Members[0].At.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := ringd.CreateStrictType(ctx); err != nil {
		return "", err
	}
	port := redisClient(ringd.AsRedis().Address)
	defer port.Close()
	routes := strictRoutes(ctx, port, ringdv1.NewKVClient(conn), stores.Bucket{Bucket: ringd.Client.BucketType("strict").Bucket("client")})
	for _, route := range routes {
		if err := forEach(ctx, redisKeys, redisConnections, func(_ context.Context, i int) error { return route.do["SET"](strconv.Itoa(i)) }); err != nil {
			return "", err
		}
	}
	t, own, calls, client := newTurns[redisRow](c.rounds, c.progress), routes[0].name, routes[1].name, routes[2].name
	table := figures.Table{Head: []string{"", own, calls, client, "cost to " + calls, "cost to " + client}}
	for _, r := range []redisRow{{name: "SET", pipeline: 1}, {name: "GET", pipeline: 1}} {
		var players []player
		for _, route := range routes {
			operation := func(int, int) error { return route.do[r.name](strconv.Itoa(rand.N(redisKeys))) }
			players = append(players, player{route.name, ringd.Pids(), func(ctx context.Context) (sample, error) {
				return drive(ctx, ringd.Pids(), stores.Bucket{}.Failure, redisConnections, c.turn, operation)
			}})
		}
		if err := t.measure(ctx, r, players); err != nil {
			return "", err
		}
		table.Add(r.name, t.medians(r, own), t.medians(r, calls), t.medians(r, client), t.ratio(r, own, calls, sample.cost), t.ratio(r, own, client, sample.cost))
	}
	return fmt.Sprintf("Operations per second, the members' processor time for each, and the p99.\n%s\n\n%s%s", t.method(c.turn), table.String(), t.remarks()), nil
}

func strictRoutes(ctx context.Context, port *redis.Client, kv ringdv1.KVClient, bucket stores.Bucket) []strictRoute {
	value := []byte(redisValue)
	at := func(key string) *ringdv1.Key {
		return &ringdv1.Key{BucketType: "strict", Bucket: []byte("calls"), Key: []byte(key)}
	}
	errOf := func(_ any, err error) error { return err }
	return []strictRoute{
		{"Redis port", map[string]func(string) error{
			"SET": func(key string) error { return port.Set(ctx, key, value, 0).Err() },
			"GET": func(key string) error { return port.Get(ctx, key).Err() },
		}},
		{"gRPC calls", map[string]func(string) error{
			"SET": func(key string) error { return errOf(kv.Put(ctx, &ringdv1.PutRequest{Key: at(key), Value: value})) },
			"GET": func(key string) error { return errOf(kv.Get(ctx, &ringdv1.GetRequest{Key: at(key)})) },
		}},
		{"Go client", map[string]func(string) error{
			"SET": func(key string) error { return bucket.Put(ctx, key, value) },
			"GET": func(key string) error { return errOf(bucket.Get(ctx, key)) },
		}},
	}
}
