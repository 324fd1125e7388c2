package store

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

// padding makes a thousand elements fill several pages.
var padding = strings.Repeat(".", 200)

// fill returns a command that ends with the texts that a format makes of the numbers below count.
func fill(begin, format string, count int) string {
	var line strings.Builder
	line.WriteString(begin)
	for i := range count {
		fmt.Fprintf(&line, " "+format, i, padding)
	}
	return line.String()
}

// collect runs the collectors of all members until the test ends.
func (c *cluster) collect() {
	for _, m := range c.members {
		go m.store.Collect(func(keyset.ID, error) {})
	}
}

// collectNow has a member delete the garbage of a key's keyset, without the usual delay.
func (c *cluster) collectNow(key string) {
	pass := c.search(gateway, key)
	c.equal("the errors of a collection", fmt.Sprint(pass.failed), "map[]")
	pass.deleteGarbage(c.Context())
}

// search has a member find the garbage of a key's keyset.
func (c *cluster) search(member int, key string) *gcPass {
	pass := &gcPass{Store: c.members[member].store, failed: make(map[keyset.ID]error)}
	c.equal("the error of a listing", pass.search(c.Context(), keysetSpan{keyset.Of(command.Key{Name: key})}), nil)
	return pass
}

// losePages removes all pages from the disks, and from the cache of the first owner.
func (c *cluster) losePages() {
	for k := range c.liveKeys() {
		if name, isPage := pageAt(0, k.Key); isPage {
			c.mu.Lock()
			delete(c.mu.keys, k)
			c.mu.Unlock()
			c.members[0].store.cache.drop(name)
		}
	}
}

// storedBytes waits for the collectors, and returns the size of the keys of a bucket type.
func (c *cluster) storedBytes(bucketType string) (bytes int) {
	time.Sleep(2 * time.Minute)
	for k, o := range c.liveKeys() {
		if k.Type == bucketType {
			bytes += len(o.Siblings[0].Value)
		}
	}
	return bytes
}

func TestLargeKeysHaveSmallRootsAndGiveTheirRoomBack(t *testing.T) {
	for _, key := range []struct{ fill, read, condition, remove string }{
		{fill("rpush k", "%d%s", 8000), "lpop k; lindex k -1; llen k", "0" + padding + " 7999" + padding + " 7999", "ltrim k 5 6"},
		{fill("hset k", "f%d %s", 8000), "hdel k f1; hget k f4000; hlen k", "1 " + padding + " 7999", "del k"},
		{fill("sadd k", "%d%s", 8000), "srem k 1" + padding + "; sismember k 2" + padding, "1 1", "pexpire k 30000"},
		{fill("zadd k", "%[1]d %[1]d%[2]s", 8000), "zrank k 4000" + padding + "; zcount k (10 20", "4000 10", "zremrangebyscore k 2 inf"},
		{fill("mset", "{t}%d %s", 8000), "del {t}1; mget {t}1 {t}2", "1 nil " + padding, "flushdb"},
		{"set k " + strings.Repeat("ab", 2<<20), "setrange k 3000001 x; getrange k 2999999 3000002", "4194304 baxa", "set k small"},
	} {
		inCluster(t, func(c *cluster) {
			c.collect()
			c.do(gateway, key.fill)
			root, pages := c.storedBytes(state.RedisType), c.storedBytes(state.RedisPagesType)
			c.equal(fmt.Sprintf("%.6s: a root of %d bytes is small, and pages of %d are there", key.fill, root, pages), root < 16<<10 && pages > 1<<20, true)
			c.expect(key.read, key.condition)
			c.do(gateway, key.remove)
			c.equal(key.remove+": the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
		})
	}
}

// A collection of 20 KB gets pages only beside other pages: alone, "ringctl export" has to copy it.
func TestSmallCollectionsGetPagesOnlyBesidePages(t *testing.T) {
	small := fill("rpush {t}small", "%d%s", 100)
	for _, write := range []string{small, "set other 1; " + small} {
		inCluster(t, func(c *cluster) {
			c.collect()
			c.do(gateway, write)
			c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
			c.do(gateway, "del {t}small")
			c.do(gateway, fill("rpush {t}large", "%d%s", 1000))
			c.do(gateway, write)
			root := c.storedBytes(state.RedisType)
			c.equal(fmt.Sprintf("the root of %d bytes is small", root), root < 16<<10, true)
			c.expect("llen {t}small; lindex {t}small 50", "100 50"+padding)
		})
	}
}

func TestLargeKeysMoveBetweenKeysetsWhileGarbageIsCollected(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		c.do(gateway, fill("rpush a", "%d%s", 8000))
		whole := c.storedBytes(state.RedisPagesType)
		// A collection comes before each step of the transaction, also between its new pages and their staging.
		c.setFault(func(member int, at point) error {
			if member == otherGateway && at == beforeForward {
				c.collectNow("b")
			}
			return nil
		})
		c.expect("rename a b; copy b {b}copy; lpop b", "OK 1 0"+padding)
		c.setFault(nil)
		c.expect("del b", "1")
		c.equal("the pages are about as many as before", c.storedBytes(state.RedisPagesType) < whole*5/4, true)
		for i := range c.members {
			c.equal("the copy", strings.Count(c.do(i, "lrange {b}copy 0 -1"), padding), 8000)
		}
	})
}

func TestACollectionBetweenPagesAndTheirRootLosesNothing(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var hasCollected atomic.Bool
		c.setFault(func(_ int, at point) error {
			if at == beforeWrite && !hasCollected.Swap(true) {
				c.collectNow("k")
			}
			return nil
		})
		c.equal("the push", c.do(0, fill("rpush k", "%d%s", 1000)), "1000")
		time.Sleep(time.Minute) // the first runner ends too
		c.equal("the elements", strings.Count(c.do(otherGateway, "lrange k 0 -1"), padding), 1000)
	})
}

func TestKeysOfALargeTagExpire(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(gateway, fill("mset", "{t}%d %s", 1000))
		for i := range 1000 {
			c.do(gateway, fmt.Sprintf("expire {t}%d 100", i))
		}
		time.Sleep(101 * time.Second)
		c.expect("get {t}1", "nil")
		c.expect("incr {t}2; incr other", "1 1")
		c.collect()
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
		c.expect("dbsize", "2")
	})
}

func TestPagesOfAFailedWriteAreFoundAfterItsMemberHasDied(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.setFault(func(_ int, at point) error {
			if at == beforeWrite {
				return errDown
			}
			return nil
		})
		c.expectWords(fill("rpush k", "%d%s", 1000), "failed")
		c.setFault(nil)
		c.equal("pages are left", c.storedBytes(state.RedisPagesType) > 0, true)
		for _, m := range c.members {
			clear(m.store.collector.mu.due)
		}
		c.collect()
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
	})
}

func TestLargeKeysShrinkOnAFullDisk(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(gateway, fill("sadd k", "%d%s", 6000))
		var refused atomic.Int64
		c.setFault(func(_ int, at point) error {
			if at != beforePageWrite {
				return nil
			}
			refused.Add(1)
			return replica.ReasonDiskFull.Errorf("the disk is full")
		})
		c.expect(fill("srem k", "%d%s", 2000), "2000")
		c.expect(fill("del other; srem k", "%d%s", 3000), "0 1000")
		c.equal("pages were refused", refused.Load() > 0, true)
		c.expectWords(fill("sadd k", "new%d%s", 100), "the disk is full")
		c.expect("scard k", "3000")
	})
}

// Pages count toward the quota until they are collected, so a client that retries would keep it used up.
func TestATransactionBeyondAQuotaWritesNoPages(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(gateway, fill("rpush k", "%d%s", 6000))
		c.isOverQuota.Store(true)
		var written atomic.Int64
		c.setFault(func(_ int, at point) error {
			if at == beforePageWrite {
				written.Add(1)
			}
			return nil
		})
		c.expectWords("copy k other", "used up")
		c.expectWords(fill("del k; sadd other", "%d%s", 6000), "used up")
		c.equal("the writes of pages", written.Load(), int64(0))
		c.expect("lmove k taken left left; lmove k taken left left", "0"+padding+" 1"+padding)
		c.expect("del taken; ltrim k 0 999; expire k 100", "1 OK 1")
		c.expect("copy k other db 1", "1")
	})
}

func TestAMissingPageIsAnError(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush k", "%d%s", 1000))
		c.losePages()
		c.expectWords("lindex k 500", "a page of the key is missing")
		c.expectWords("eval return~redis.pcall('lpop','k') 1 k", "a page of the key is missing")
		c.expect("del k", "1")
	})
}

func TestLimitsOfLargeKeys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.change(func(s *state.State) { s.Settings.ValueBytesMax = 100 })
		c.expectWords("rpush k "+padding, "more than 100 bytes (value_bytes_max)")
		c.expectWords("set "+padding+" 1", "more than 100 bytes (value_bytes_max)")
		c.expect(fmt.Sprint("setrange s ", command.StringBytesMax-1, " x"), fmt.Sprint(command.StringBytesMax))
		c.expectWords("append s y", "exceeds maximum allowed size")
		c.equal("the length of the string", len(c.do(gateway, "get s")), command.StringBytesMax)
		for i := range 4 {
			c.do(gateway, fill("rpush many", fmt.Sprint(i)+"%d%.0s", 100_000))
		}
		c.expectWords("lrange many 0 -1", "read too much of large keys")
		var scattered strings.Builder
		for i := range 1000 {
			fmt.Fprint(&scattered, "; lset many ", 400*i, " x")
		}
		c.expect("del other"+scattered.String(), "0"+strings.Repeat(" OK", 1000))
	})
}

func TestColdReadsGoOnSideBySideAndSharePages(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("hset large", "f%d %s", 8000))
		const readTakes, clients = 50 * time.Millisecond, 30
		reads := c.slowReads(readTakes)
		together := func(line func(i int) string) (took time.Duration, count int64) {
			c.limitCaches(64 << 20)
			began, before := time.Now(), reads.Load()
			var all sync.WaitGroup
			for i := range clients {
				all.Go(func() { c.equal(line(i), c.do(gateway, line(i)), padding) })
			}
			all.Wait()
			return time.Since(began), reads.Load() - before
		}
		if took, _ := together(func(i int) string { return fmt.Sprint("hget large f", i) }); took > 6*readTakes {
			c.Errorf("the reads of different fields take %v", took)
		}
		if _, count := together(func(int) string { return "hget large f1" }); count > 6 {
			c.Errorf("the reads of one field take %d messages", count)
		}
	})
}

func TestAReadThatWaitsForPagesDelaysNoOther(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("hset {t}large", "f%d %s", 8000)+"; set {t}small 1")
		long := make(chan string)
		go func() { long <- c.do(gateway, "hgetall {t}large") }()
		time.Sleep(time.Millisecond)
		began := time.Now()
		c.equal("the small key", c.do(gateway, "get {t}small"), "1")
		c.equal("its read takes one message", time.Since(began) < time.Millisecond, true)
		c.equal("the fields", strings.Count(<-long, padding), 8000)
	})
}
