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
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/redistest"
)

func TestCluster(t *testing.T) {
	cluster := clustertest.Start(t, devcluster.Config{
		Members: devcluster.Alike(3), Partitions: 8,
		Configure: func(c *ringd.Config) { c.Redis = "127.0.0.1:0" },
	})
	memberFor := func(version resp.Version) ringd.Endpoints {
		return cluster.Member(fmt.Sprint("m", version)).Endpoints()
	}
	connect := func(t *testing.T, version resp.Version) server {
		t.Helper()
		conn := redistest.Dial(t, memberFor(version).Redis)
		conn.Call("HELLO", fmt.Sprint(version))
		return conn
	}
	inBothProtocols(t, connect, func(p pair, random *rand.Rand) {
		p.send(reset)
		g := generator{grammar: readGrammar(p.t, "grammar.txt"), random: random, redis: p.redis, member: true}
		p.compareRandom(g, cmp.Or(*commands, 1500))
		connections := make([]server, 8)
		for i := range connections {
			connections[i] = connect(p.t, p.redis.version)
		}
		p.compare(newRequest("SELECT", "0"), newRequest("UNWATCH")) // as on the new connections
		rounds := cmp.Or(*commands/200, 20)
		for range rounds {
			p.compareConcurrent(g, connections)
		}
		shared, err := process.Metric(p.t.Context(), memberFor(p.redis.version).HTTP, "ringd_redis_shared_commits_total")
		p.t.Logf("%v of %d concurrent transactions have shared a commit", shared, rounds*len(connections))
		if shared == 0 {
			p.t.Errorf("no transaction has shared a commit (%v)", err)
		}
		p.compareData()
		p.compareWaits()
		p.compareSubscriber(g)
		p.compareLarge(random, cmp.Or(*commands/10, 600))
		if *commands > 0 {
			p.compareDeep(random, *commands/100)
		}
		p.compareRangesOfNames(random, cmp.Or(*commands/50, 50))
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
	for db := range redisdb.Count {
		p.compare(newRequest("SELECT", strconv.Itoa(db)))
		for _, key := range p.compareScan(1, 3+int(p.redis.Call("DBSIZE").Integer/10), "SCAN") {
			switch p.redis.Call("TYPE", key).Text {
			case "string": // there may be thousands
				p.compare(newRequest("PEXPIRETIME", key), newRequest("GET", key))
				continue
			case "set":
				p.compareScan(1, 50, "SSCAN", key)
			case "hash":
				p.compareScan(2, 50, "HSCAN", key)
			case "zset":
				p.compareScan(2, 50, "ZSCAN", key)
			}
			p.compare(
				newRequest("PEXPIRETIME", key), newRequest("GET", key), newRequest("HGETALL", key), newRequest("SMEMBERS", key),
				newRequest("LRANGE", key, "0", "-1"), newRequest("ZRANGE", key, "0", "-1", "WITHSCORES"),
				newRequest("XINFO", "STREAM", key, "FULL", "COUNT", "0"),
			)
		}
	}
}

// compareScan compares what a whole scan finds, and returns the names. The arguments are those of scanAll.
func (p pair) compareScan(width, count int, command ...string) []string {
	p.t.Helper()
	got, want := scanAll(p.ringd, width, count, command...), scanAll(p.redis, width, count, command...)
	if !maps.EqualFunc(got, want, func(a, b string) bool { return a == b || command[0] == "ZSCAN" && p.redis.sameScore(a, b) }) {
		p.t.Errorf("%q finds %.40q, want %.40q", command, got, want)
	}
	return slices.Sorted(maps.Keys(want))
}

// scanAll follows the cursors of a scan to the end. It returns the last text of each element, which has width texts, by the first.
func scanAll(s server, width, count int, command ...string) map[string]string {
	found := map[string]string{}
	for cursor := "0"; ; {
		ask := [][]string{slices.Concat(command, []string{cursor, "COUNT", strconv.Itoa(count)})}
		page := s.Pipeline(ask)[0]
		for stalls := 0; isTimeout(page) && stalls < stallsMax; stalls++ {
			page = s.Pipeline(ask)[0]
		}
		if page.IsError() {
			return map[string]string{page.Text: ""}
		}
		for element := range slices.Chunk(page.Elements[1].Elements, width) {
			found[element[0].Text] = element[width-1].Text
		}
		if cursor = page.Elements[0].Text; cursor == "0" {
			return found
		}
	}
}
