package store

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

func TestAValueGetsPagesWhicheverWayItIsWritten(t *testing.T) {
	inCluster(t, func(c *cluster) {
		data := strings.Repeat("x", 25_000)
		c.expect(fill("mset", "{t}%d %s", 200), "OK")
		c.expect("hset {t}alone data "+data, "1")
		c.expect("hset {t}together data "+data+"; del other", "1 0")
		g, err := c.members[0].store.readKeyset(keyset.Of(command.Key{Name: "{t}"}), time.Now().Add(time.Second))
		c.must(err)
		c.equal("the runner's value has pages", g.Entry("{t}alone").IsPaged(), true)
		c.equal("the transaction's value has pages", g.Entry("{t}together").IsPaged(), true)
	})
}

func TestWritesThatAreTooLargeToStageMoveIntoPages(t *testing.T) {
	for _, w := range []struct {
		write, read string
		keys, bytes int
	}{
		{"hset {t}%d data ", "hget {t}7 data", 350, 25_000},
		{"rpush {t}%d ", "lpop {t}7", 1100, 8000}, // which would fit into a root
		{"set {t}%d ", "get {t}7", 20, 450_000},
	} {
		inCluster(t, func(c *cluster) {
			data := strings.Repeat("x", w.bytes)
			c.expectWords(repeated("ping", "; "+w.write+data, 0, w.keys), "PONG")
			c.collectNow("{t}")
			c.limitCaches(1 << 20)
			c.expect(w.read, data)
		})
	}
}

func TestTransactionsWaitForRoomToStage(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var running sync.WaitGroup
		for _, name := range []string{"a", "b"} {
			// The declared key is the primary, so the writes to the tag are staged.
			const script = "eval for~i=1,5~do~redis.call('set','{t}'..KEYS[1]..i,ARGV[1])~end~return~1 1 "
			running.Go(func() { c.expect(script+name+" "+strings.Repeat("x", 900_000), "1") })
		}
		running.Wait()
		c.expect("dbsize", "10")
	})
}
