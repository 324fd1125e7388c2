// Package libraries tests the Redis port with libraries and tools that know nothing of ringd. The script run.sh starts the
// members. It is a module of its own, so that ringd does not depend on these libraries.
package libraries

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

const within = time.Minute // generous, for a busy machine

func addresses(t *testing.T, variable string) (all []string) {
	for port := range strings.FieldsSeq(os.Getenv(variable)) {
		all = append(all, "127.0.0.1:"+port)
	}
	if len(all) == 0 {
		t.Fatalf("%s is not set: use make client-test RUN=redis", variable)
	}
	return all
}

// clients returns a client of each member. The second one speaks RESP2.
func clients(t *testing.T) (all []*redis.Client) {
	for i, addr := range addresses(t, "REDIS_PORTS") {
		c := redis.NewClient(&redis.Options{Addr: addr, DB: 1, Protocol: 3 - i%2, ClientName: "test", ReadTimeout: within})
		t.Cleanup(func() { _ = c.Close() })
		all = append(all, c)
	}
	return all
}

func expect[T any](t *testing.T, want string, command interface{ Result() (T, error) }) {
	t.Helper()
	if got, err := command.Result(); err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v, want %s", got, err, want)
	}
}

// countAtAllMembers has a client of each member increment a key five times, and checks the sum.
func countAtAllMembers(t *testing.T, key string, increment func(*redis.Client) error) {
	all := clients(t)
	expect(t, "OK", all[0].Set(t.Context(), key, 0, 0))
	var running sync.WaitGroup
	for _, c := range all {
		running.Go(func() {
			for range 5 {
				if err := increment(c); err != nil {
					t.Error(err)
				}
			}
		})
	}
	running.Wait()
	expect(t, "15", all[0].Get(t.Context(), key))
}

func TestGoRedisTypes(t *testing.T) {
	ctx, all := t.Context(), clients(t)
	p := all[0].Pipeline()
	p.HSet(ctx, "hash", "a", 1, "b", 2)
	p.RPush(ctx, "list", "x", "y")
	p.ZAdd(ctx, "scores", redis.Z{Score: 1.5, Member: "m"})
	p.Rename(ctx, "list", "renamed")
	if _, err := p.Exec(ctx); err != nil {
		t.Fatal(err)
	}
	for _, c := range all {
		expect(t, "map[a:1 b:2]", c.HGetAll(ctx, "hash"))
		expect(t, "[x y]", c.LRange(ctx, "renamed", 0, -1))
		expect(t, "[{1.5 m}]", c.ZRangeWithScores(ctx, "scores", 0, -1))
		if commands, err := c.Command(ctx).Result(); err != nil || !commands["get"].ReadOnly {
			t.Errorf("COMMAND says %+v of GET: %v", commands["get"], err)
		}
	}
}

func TestGoRedisWatch(t *testing.T) {
	ctx := t.Context()
	attempt := func(tx *redis.Tx) error {
		n, err := tx.Get(ctx, "watched").Int()
		if err == nil {
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, "watched", n+1, 0).Err() })
		}
		return err
	}
	countAtAllMembers(t, "watched", func(c *redis.Client) error {
		for {
			if err := c.Watch(ctx, attempt, "watched"); !errors.Is(err, redis.TxFailedErr) {
				return err
			}
		}
	})
}

func TestGoRedisSentinel(t *testing.T) {
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "ringd", SentinelAddrs: addresses(t, "SENTINEL_PORTS"), DB: 1, ReadTimeout: within})
	defer c.Close()
	expect(t, "1", c.Incr(t.Context(), "found"))
}

func TestRedsync(t *testing.T) {
	countAtAllMembers(t, "guarded", func(c *redis.Client) error {
		lock := redsync.New(goredis.NewPool(c)).NewMutex("lock", redsync.WithExpiry(10*within), redsync.WithTries(5000), redsync.WithRetryDelay(10*time.Millisecond))
		if err := lock.Lock(); err != nil {
			return err
		}
		n, errGet := c.Get(t.Context(), "guarded").Int()
		_, errExtend := lock.Extend()
		errSet := c.Set(t.Context(), "guarded", n+1, 0).Err()
		_, errUnlock := lock.Unlock()
		return errors.Join(errGet, errExtend, errSet, errUnlock)
	})
}

func TestRedisRate(t *testing.T) {
	all := clients(t)
	for i := range 6 {
		r, err := redis_rate.NewLimiter(all[i%3]).Allow(t.Context(), "visitor", redis_rate.PerHour(4))
		if isAllowed := i < 4; err != nil || (r.Allowed == 1) != isAllowed || (r.RetryAfter > 0) == isAllowed {
			t.Errorf("request %d: %+v, %v", i, r, err)
		}
	}
}
