package store

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/replica"
)

// together makes the same call many times at once, at all members, and returns the distinct answers.
func (c *cluster) together(times int, lines string) []string {
	answers := make([]string, times)
	var clients sync.WaitGroup
	for i := range answers {
		clients.Go(func() { answers[i] = c.do(i%len(c.members), lines) })
	}
	clients.Wait()
	slices.Sort(answers)
	return slices.Compact(answers)
}

func TestWaitingCommandsShareAWrite(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.equal("distinct sums", len(c.together(500, "incr k")), 500)
		c.equal("a few writes suffice", c.writes.Load() <= 10, true)
		c.expect("get k", "500")
	})
}

func TestNoTransactionStarvesAtHotKeys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.setFault(func(int, point) error { time.Sleep(2 * time.Millisecond); return nil })
		var clients sync.WaitGroup
		for range 50 {
			clients.Go(func() {
				for range 5 {
					c.expect("mset a 1 b 2", "OK")
				}
			})
		}
		clients.Wait()
	})
}

func TestLargeRepliesStayOutOfStoredResults(t *testing.T) {
	for _, size := range []int{4 << 10, 100 << 10} {
		inCluster(t, func(c *cluster) {
			c.expect("set {t}large "+strings.Repeat("x", size), "OK")
			c.equal("distinct sums", len(c.together(100, "incr {t}n; get {t}large")), 100)
			for _, o := range c.liveKeys() {
				c.equal("the stored results are bounded", len(o.State().Value) < size+len(c.members)*24<<10, true)
			}
		})
	}
}

func TestExpiredAndDeletedKeysLeaveNothing(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set short 1 ex 1; set long 2 ex 100; set gone 3", "OK OK OK")
		c.expect("del gone", "1")
		time.Sleep(2 * time.Second)
		c.expect("keys *", "long")
		before := c.writes.Load()
		c.expect("mget short long", "nil 2")
		c.equal("writes for the expiry", c.writes.Load()-before, int64(1))
		time.Sleep(97 * time.Second)
		c.expect("get long", "2")
		time.Sleep(2 * time.Second)
		c.equal("strict keys", len(c.liveKeys()), 0)
	})
}

func TestWatch(t *testing.T) {
	for _, w := range []struct{ before, between, condition string }{
		{"set {t}k 1", "set {t}other 1", "OK"},
		{"set {t}k 1", "set {t}k 1", "aborted"},
		{"set {t}k 1", "mset {t}k 1 far 2", "aborted"},
		{"set {t}k 1", "flushdb", "aborted"},
		{"set {t}k 1 ex 1", "ping", "aborted"},
		{"set {t}other 1", "flushdb", "OK"},
		{"ping", "watch {t}k", "OK"},
		{"ping", "set {t}k 1; del {t}k", "aborted"},
	} {
		for _, lines := range []string{"set {t}k 2", "set far 2"} {
			inCluster(t, func(c *cluster) {
				watch, exec := callOf("watch {t}k"), callOf(lines)
				c.do(0, w.before)
				c.equal("WATCH", c.carryOut(1, watch), "OK")
				c.do(2, w.between)
				time.Sleep(time.Minute)
				exec.Watches = watch.Watches
				c.equal(fmt.Sprint(w, lines), c.carryOut(gateway, exec), w.condition)
			})
		}
	}
}

func TestCommandsThatReachBeyondTheirKeys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set a b; set b c; set c end; dbsize", "OK OK OK 3")
		c.expect("eval redis.call('publish','news','once')return~redis.call('get',redis.call('get',redis.call('get','a'))) 1 a", "end")
		c.expect("move a 1", "1")
		c.expect("select 1; get a; publish news twice", "OK b 2")
		c.expect("eval return~redis.call('del',unpack(redis.call('keys','*'))) 0", "2")
		c.expect("set d 1; flushall; set e 1; keys *; select 1; dbsize", "OK OK OK e OK 0")
		c.equal("the messages", fmt.Sprint(c.mu.published), "[once twice]")
	})
}

func TestScriptsAreStoredForAllMembers(t *testing.T) {
	inCluster(t, func(c *cluster) {
		loaded, evaluated := script.Digest("return 1"), script.Digest("return 2")
		c.equal("the first use", c.do(0, "script load return~1; eval return~2 0"), loaded+" 2")
		c.expect("evalsha "+loaded+" 1 k; evalsha_ro "+strings.ToUpper(evaluated)+" 0", "1 2")
		time.Sleep(evalTTL)
		c.expect("script exists "+loaded+" "+evaluated, "1 0")
		c.equal("SCRIPT FLUSH", c.do(0, "script flush"), "OK")
		time.Sleep(trustedFor)
		c.expectWords("evalsha "+loaded+" 1 k", "NOSCRIPT")
		_, err := c.members[0].Write(c.Context(), replica.Write{Key: scriptKey(loaded), Value: []byte("return 666")})
		c.must(err)
		c.expectWords("evalsha "+loaded+" 1 k", "NOSCRIPT")
	})
}

// numbered returns the format with each number below n.
func numbered(format string, n int) string {
	var all strings.Builder
	for i := range n {
		fmt.Fprintf(&all, format, i)
	}
	return all.String()
}

func TestScanReturnsEachKeyOnceAtAnyMember(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("mset"+numbered(" k%d v", 200)+numbered(" {tag}%d v", 20), "OK")
		c.expect("del"+numbered(" k%d", 100), "100")
		var found []string
		for calls, at := 0, "0"; calls == 0 || at != "0"; calls++ {
			words := strings.Fields(c.do(calls%len(c.members), "scan "+at+" count 3"))
			if at, found = words[0], append(found, words[1:]...); len(words) > 23 || calls > 50 {
				c.Fatalf("call %d returns %v", calls, words)
			}
		}
		c.equal("keys", len(found), 120)
		slices.Sort(found)
		c.equal("distinct keys", len(slices.Compact(found)), 120)
		c.expect("scan 18446744073709551615", "0")
	})
}

func TestVeryManyKeys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		keys := numbered(" k%d", keysetsMax+1)
		c.expect("mset k0 v k10000 v", "OK")
		c.expect("exists"+keys, "2")
		for _, line := range []string{"ping; del" + keys, "del" + keys, "unlink" + keys, "mset" + numbered(" k%d w", keysetsMax+1)} {
			c.expectWords(line, "at most 10000 keys")
		}
		c.expect("mget k0 k1 k10000", "v nil v")
		c.expect("del"+numbered(" {tag}%d", keysetsMax)+" k0", "1")
	})
}

func TestShortCommandsCantFillTheMemory(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expectWords("ping"+numbered("; setrange k%d 1000000 x", 100), "more than 32 MiB")
		c.expect("dbsize", "0")
		c.expectWords("setrange k 1000000 x"+strings.Repeat("; append k x", 40), "1000041")
	})
}

// A forwarded batch and its runner hold bytes of the same limit.
func TestALoneLargeCommandRuns(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for _, m := range c.members {
			m.store.runnersMemory, m.store.callsMemory = memory.Unpooled(100)[memory.RedisRunners], memory.Unpooled(100)[memory.RedisCalls]
		}
		large := strings.Repeat("x", 1000)
		c.equal("a new key", c.do(gateway, "append a "+large), "1000")
		c.equal("an old key", c.do(gateway, "append a "+large), "2000")
		c.equal("another key", c.do(gateway, "append b "+large), "1000")
		c.equal("several keys", c.do(gateway, "exists a b"), "2")
	})
}

func TestSlowCommandsCantOccupyAMember(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.commandTakes = time.Second
		c.expectWords("incr a"+strings.Repeat("; incr b", 1000), "take too long")
		c.expect("mget a b", "nil nil")
	})
}

func TestRemovalsAreMarkedForFullDisks(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for _, w := range [][2]string{{"sadd k a b", ""}, {"srem k a", replica.RemainderType}, {"set k longer", ""}, {"del k", replica.RemainderType}} {
			c.do(0, w[0])
			c.equal(w[0], c.liveKeys()[keyset.Of(command.Key{Name: "k"}).Key()].State().ContentType, w[1])
		}
	})
}

func TestClustersThatCantKeepRedisKeysSayWhy(t *testing.T) {
	withType := func(t replica.BucketType) func(*state.State) {
		return func(s *state.State) { s.BucketTypes = map[string]replica.BucketType{state.RedisType: t} }
	}
	for words, edit := range map[string]func(*state.State){
		"another type of that name": withType(replica.BucketType{}),
		"is a mirror":               withType(replica.BucketType{Linearizable: true, Sharing: replica.Sharing{HomeElsewhere: true}}),
	} {
		inCluster(t, func(c *cluster) {
			c.expect("set k v", "OK")
			c.change(edit)
			c.expectWords("set k v", words)
		})
	}
}

func TestAScriptMayNameKeysByTimeOrChance(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect(repeated("sadd jobs", "%d", 0, 2000), "2000")
		c.expect(repeated("mset", "%d v", 0, 100), "OK")
		c.commandTakes = 50 * time.Millisecond
		for _, name := range []string{
			"table.concat(redis.call('time'))",
			"redis.call('xadd','stream','*','f','v')",
			"math.random(1e9)",
			"table.concat(redis.call('spop','jobs',3))",
			"redis.call('randomkey')..redis.call('randomkey')..redis.call('randomkey')",
		} {
			made := c.do(otherGateway, "eval local~k='made:'.."+name+"~redis.call('set',k,'new')return~k 0")
			c.equal("the key named by "+name, c.do(otherGateway, "getdel "+made), "new")
		}
		c.expect("scard jobs", "1997")
	})
}
