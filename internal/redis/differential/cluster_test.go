package differential

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/testing/redistest"
)

func TestCluster(t *testing.T) {
	cluster, err := devcluster.Start(t.Context(), devcluster.Config{
		Dir: t.TempDir(), Members: devcluster.Alike(3), Partitions: 8,
		Configure: func(c *ringd.Config) { c.Redis = "127.0.0.1:0" },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
	})
	connect := func(t *testing.T, version resp.Version) server {
		t.Helper()
		conn := redistest.Dial(t, cluster.Member(fmt.Sprint("m", version)).Endpoints().Redis)
		conn.Call("HELLO", fmt.Sprint(version))
		return conn
	}
	inBothProtocols(t, connect, func(p pair, random *rand.Rand) {
		p.send(reset)
		g := generator{grammar: readGrammar(p.t, "grammar.txt"), random: random, redis: p.redis, member: true}
		p.compareRandom(g, cmp.Or(*commands, 1500))
		p.compareData()
		p.compareSubscriber(g)
	})
}

// compareSubscriber compares a connection that subscribes and unsubscribes.
func (p pair) compareSubscriber(g generator) {
	p.t.Helper()
	requests := make([]request, pipelineLength)
	for i := range requests {
		requests[i] = newRequest(g.grammar.expand(g.random, "subscriber")...)
	}
	p.compare(append(requests, newRequest("RESET"), newRequest("GET", "s1"))...)
}

// compareData compares the keys that a whole scan finds, and all that they hold.
func (p pair) compareData() {
	p.t.Helper()
	for db := range command.Databases {
		p.compare(newRequest("SELECT", strconv.Itoa(db)))
		keys := scanAll(p.redis)
		if got := scanAll(p.ringd); !slices.Equal(got, keys) {
			p.t.Errorf("a scan of database %d finds %q, want %q", db, got, keys)
		}
		for _, key := range keys {
			p.compare(
				newRequest("PEXPIRETIME", key), newRequest("GET", key), newRequest("HGETALL", key), newRequest("SMEMBERS", key),
				newRequest("LRANGE", key, "0", "-1"), newRequest("ZRANGE", key, "0", "-1", "WITHSCORES"),
			)
		}
	}
}

func scanAll(s server) []string {
	keys := map[string]bool{}
	for cursor := "0"; ; {
		page := s.Pipeline([][]string{{"SCAN", cursor, "COUNT", "3"}})[0]
		if page.IsError() {
			return []string{page.Text}
		}
		for _, key := range page.Elements[1].Elements {
			keys[key.Text] = true
		}
		if cursor = page.Elements[0].Text; cursor == "0" {
			return slices.Sorted(maps.Keys(keys))
		}
	}
}
