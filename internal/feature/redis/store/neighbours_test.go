package store

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

// These tests are about what the commands of one keyset do to each other.

// inOneBatch carries out calls that begin in their order, and of which all but the first share a batch.
func (c *cluster) inOneBatch(lines ...string) []string {
	replies := make([]string, len(lines))
	var running sync.WaitGroup
	for i, line := range lines {
		running.Go(func() { replies[i] = c.do(gateway, line) })
		time.Sleep(time.Microsecond)
	}
	running.Wait()
	return replies
}

func (c *cluster) fillDisks(members ...int) {
	for _, i := range members {
		c.members[i].isFull.Store(true)
	}
}

// limitCaches empties the caches of pages, and gives them a new size.
func (c *cluster) limitCaches(bytes int64) {
	time.Sleep(moment)
	for _, m := range c.members {
		pages := &m.store.cache
		pages.mu.Lock()
		for name := range pages.mu.byName {
			pages.dropLocked(name)
		}
		pages.memory = memory.Unpooled(2 * bytes)[memory.RedisPages]
		pages.mu.Unlock()
	}
}

// slowReads makes each read take longer, and counts them.
func (c *cluster) slowReads(by time.Duration) *atomic.Int64 {
	reads := new(atomic.Int64)
	c.setFault(func(_ int, at point) error {
		if at == beforeRead {
			reads.Add(1)
			time.Sleep(by)
		}
		return nil
	})
	return reads
}

func TestAFullDiskRefusesOnlyTheCommandsThatAdd(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("rpush {t}q a b c; set {t}k v", "3 OK")
		c.fillDisks(0)
		c.expect("rpush {t}q d", "4") // the other owners are a majority
		c.fillDisks(1, 2)
		const full = "failed: the disk is full"
		got := c.inOneBatch("del {t}none", "lpush {t}q x", "rpop {t}q", "watch {t}new", "lpop {t}q; set {t}new 1", "del {t}k", "rpush {t}q "+strings.Repeat(padding, 200))
		c.equal("the replies", strings.Join(got, ", "), strings.Join([]string{"0", full, "d", full, full, "1", full}, ", "))
		c.expect("set {t}new 1; set other 1", full)
		c.expect("lmove {t}q {t}taken left left", "a")
		c.expect("lrange {t}q 0 -1; exists {t}k {t}new other", "b c 0")
	})
}

// A command becomes a transaction if its keys have different tags, or if its reply is large.
func TestTransactionsTakeJobsOnAFullDisk(t *testing.T) {
	inCluster(t, func(c *cluster) {
		large := strings.Repeat(".", 40<<10)
		c.expect("rpush {t}q "+large+" a b", "3")
		c.do(gateway, repeated("xgroup create s g 0 mkstream;", "xadd s %d-0 f "+padding+";", 1, 2001)+" ping")
		c.fillDisks(0, 1, 2)
		c.expectWords("lmove {t}q {t}taken left left", large)
		c.expect("lmove {t}q taken left left", "a")
		c.expect("lmove taken {t}q left left", "a")
		c.expectWords("xreadgroup group g worker count 200 streams s >", "200-0")
		c.expectWords("xreadgroup group g worker streams s >", "2000-0")
		c.expectWords("lmove {t}q taken left left; rpush taken new", "the disk is full")
		c.expect("lrange {t}q 0 -1; llen {t}taken; llen taken; xpending s g", "a b 1 0 2000 1-0 2000-0 worker 2000")
	})
}

func TestDeletingShelvedKeysMakesRoomOnAFullDisk(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		c.do(gateway, fill("mset", "{t}%d "+strings.Repeat(".", 4000)+"%s", 500))
		before := c.storedBytes(state.RedisPagesType)
		c.fillDisks(0, 1, 2)
		for i := 0; i < 450; i += 50 {
			c.expect(repeated("del", "{t}%d", i, i+50), "50")
		}
		after := c.storedBytes(state.RedisPagesType)
		c.equal(fmt.Sprint(after, " of ", before, " bytes are far fewer"), after < before*3/4, true)
	})
}

func TestACommandWithManyShelvedKeysFailsNoOther(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.do(gateway, fill("mset", "{t}%d "+strings.Repeat(".", 4000)+"%s", 1200))
		c.limitCaches(2 << 20)
		c.slowReads(10 * time.Millisecond)
		c.expect(repeated("del", "{t}%d", 0, 600), "600")

		c.expect("setrange {t}busy 2000 x", "2001") // which stays off the shelf
		c.limitCaches(0)
		c.slowReads(40 * time.Millisecond)
		ended := make(chan string, 1)
		go func() { ended <- c.do(otherGateway, repeated("del", "{t}%d", 600, 1200)) }()
		var running sync.WaitGroup
		for range 4 {
			running.Go(func() {
				for len(ended) == 0 {
					c.expect("setrange {t}busy 0 x", "2001")
				}
			})
		}
		running.Wait()
		c.equal("the large command", <-ended, "failed: "+errSilent.Error())
		c.setFault(nil)
		c.limitCaches(8 << 20)
		c.expect(repeated("del", "{t}%d", 0, 1200), "600")
	})
}

func TestEachCommandMayReadAsMuchOfLargeKeys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for _, key := range []string{"a", "b", "c"} {
			c.do(gateway, fill("rpush {t}"+key, "%d%s", 1000))
		}
		for _, m := range c.members {
			m.store.callsMemory = memory.Unpooled(400 << 10)[memory.RedisCalls]
		}
		const count = " return#redis.call('lrange',KEYS[1],0,-1) 1 {t}"
		const read, write = "eval_ro" + count, "eval" + count
		c.do(gateway, read+"none") // the member then knows the script
		got := c.inOneBatch("llen {t}a", read+"a", read+"b", read+"c")
		c.equal("the reads", strings.Join(got, ", "), "1000, 1000, 1000, 1000")
		got = c.inOneBatch("del {t}none", write+"a", write+"b", write+"c")
		c.equal("the writes", strings.Join(got, ", "), "0, 1000, 1000, 1000")
		c.expectWords(write+"a; "+write+"b", "read too much of large keys")
	})
}

func TestARunLooksOnlyAtTheWantsThatItMayServe(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(gateway, fill("mset", "{t}%d %s", 1000))
		var clients []*client
		for i := range 50 {
			clients = append(clients, c.beginBlocking(gateway, fmt.Sprintf("BLPOP {t}q%d 60", i)))
		}
		time.Sleep(2 * pollEvery)
		c.fill("incr {t}n")
		c.limitCaches(0)
		reads := c.slowReads(0)
		c.fill("incr {t}n")
		c.equal(fmt.Sprint(reads.Load(), " reads are few"), reads.Load() < 20, true)
		c.limitCaches(1 << 20)
		c.fill("rpush {t}q1 x")
		c.equal("the reply", clients[1].got(), "{t}q1 x")

		// A runner that has not heard of the waiters fills a key.
		id, second := keyset.Of(command.Key{Name: "{t}"}), c.members[1].store
		clear(second.waitLists.mu.byKeyset)
		batch := keyset.Batch{BatchID: keyset.BatchID{SentAt: time.Now().UnixMilli()}, Keyset: id, Steps: []keyset.Step{callOf("rpush {t}q2 y").step()}}
		second.incoming.add(id, &incomingBatch{batch: batch, done: func(keyset.BatchResult, error) {}})
		time.Sleep(moment)
		c.fill("incr {t}n")
		c.equal("the reply after another runner's write", clients[2].got(), "{t}q2 y")
	})
}

func TestNewKeysLeaveTheRootsOfLargeKeysOffTheShelf(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(gateway, fill("rpush {t}q", "%d%s", 1000))
		c.do(gateway, fill("mset", "{t}%d %s", 1000))
		c.do(gateway, fill("rpush {t}q", "%d%s", 25)+fill("; mset", "{t}job%d "+strings.Repeat(".", 1800)+"%s", 100))
		c.limitCaches(0)
		reads := c.slowReads(0)
		c.expect("llen {t}q", "1025")
		c.equal("the reads", reads.Load(), int64(1))
	})
}
