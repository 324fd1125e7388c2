package store

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestACollectorSparesTheCache(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("mset", "{t}%d %s", 1000))
		c.collectNow("{t}")
		c.equal("the pages in its cache", c.members[gateway].store.cache.mu.byUse.Len(), 0)
	})
}

func TestOnlyTheRunnerComesBackForExpiries(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("mset", "{t}%d %s", 1000)+"; expire {t}1 30")
		c.collectNow("{t}")
		var reads atomic.Int64
		c.setFault(func(member int, at point) error {
			if member == gateway && at == beforeRead {
				reads.Add(1)
			}
			return nil
		})
		c.collect()
		time.Sleep(50 * time.Second)
		c.equal("the reads of the other member", reads.Load(), int64(0))
	})
}

func TestACollectorReportsALostPage(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("mset", "{t}%d %s", 1000))
		c.losePages()
		var reported atomic.Value
		go c.members[0].store.Collect(func(id keyset.ID, _ error) { reported.Store(id) })
		time.Sleep(time.Minute)
		c.equal("the reported keyset", reported.Load(), keyset.Of(command.Key{Name: "{t}"}))
		c.expect("flushdb", "OK")
	})
}

func TestABackupUnderAWrongClockHoldsPagesOnlyForMinutes(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush k", "%d%s", 1000))
		const year = 365 * 24 * time.Hour
		c.clocks[0].latest = year
		c.must(c.members[0].store.keepPages(keyset.Of(command.Key{Name: "k"})))
		synctest.Wait()
		c.clocks[0].latest = 0
		c.expect("del k", "1")
		c.collect()
		time.Sleep(10 * time.Minute)
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
	})
}

func TestACollectorTakesManyPagesInSeveralListings(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for _, m := range c.members {
			m.store.pagesListedMax = 10
		}
		c.do(0, fill("rpush {t}kept", "%d%s", 4000))
		kept := c.storedBytes(state.RedisPagesType)
		c.do(0, fill("rpush {t}gone", "%d%s", 4000))
		c.expect("del {t}gone", "1")
		span := keysetSpan{keyset.Of(command.Key{Name: "{t}"})}
		_, left, err := c.members[gateway].store.listSpan(c.Context(), span, []ring.PartitionID{0, 1, 2, 3, 4, 5, 6, 7})
		c.equal("a listing ends early", err == nil && len(left) > 0, true)
		go c.members[0].store.Collect(func(keyset.ID, error) {})
		c.equal("the pages are no more than before", c.storedBytes(state.RedisPagesType) <= kept, true)
		c.equal("the elements", strings.Count(c.do(gateway, "lrange {t}kept 0 -1"), padding), 4000)
	})
}

func TestASlowSearchDelaysNoCollectionAndPassesRangesThatFail(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush forgotten", "%d%s", 4000))
		c.expect("del forgotten", "1")
		clear(c.members[0].store.collector.mu.due)
		var failed atomic.Bool
		c.members[0].beforeListing = func(ask replica.Range) error {
			if ask.Keys != replica.PrefixRange("") {
				return nil
			} else if ask.Bucket == redisdb.Bucket(1) {
				failed.Store(true)
				return errDown
			}
			time.Sleep(time.Second)
			return nil
		}
		go c.members[0].store.Collect(func(keyset.ID, error) {})
		c.equal("the bytes that only the search finds", c.storedBytes(state.RedisPagesType), 0)
		c.do(0, fill("rpush busy", "%d%s", 1000))
		c.expect("del busy", "1")
		c.equal("the bytes of a key that is written meanwhile", c.storedBytes(state.RedisPagesType), 0)
		c.equal("a range has failed", failed.Load(), true)
	})
}

func TestIdleKeysDontDelayTheCollectionOfABusyOne(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for i := range 10 * searchedMin {
			c.do(0, fill(fmt.Sprint("rpush idle", i), "%d%s", 200))
		}
		clear(c.members[0].store.collector.mu.due)
		c.setFault(func(_ int, at point) error {
			if at == beforeRead {
				time.Sleep(200 * time.Millisecond)
			}
			return nil
		})
		go c.members[0].store.Collect(func(keyset.ID, error) {})
		idle := c.storedBytes(state.RedisPagesType) // by now the search has found them
		c.do(0, fill("rpush busy", "%d%s", 1000))
		c.expect("del busy", "1")
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), idle)
	})
}

func TestABacklogOfGarbageSharesItsListingsAndRetries(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush kept", "%d%s", 200))
		kept := c.storedBytes(state.RedisPagesType)
		const lists = 100
		for i := range lists {
			c.do(0, fill(fmt.Sprint("rpush k", i), "%d%s", 200)+fmt.Sprintf("; expire k%d 1", i))
		}
		var listings atomic.Int64
		outageEnds := time.Now().Add(time.Minute)
		s := c.members[0].store
		c.members[0].beforeListing = func(ask replica.Range) error {
			if ask.Keys != replica.PrefixRange("") {
				listings.Add(1)
				time.Sleep(time.Second)
			}
			if time.Now().Before(outageEnds) {
				return errDown
			}
			return nil
		}
		c.collect()
		time.Sleep(time.Until(outageEnds))
		c.equal("the lag shows the outage", s.GarbageLag() > 45*time.Second, true)
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), kept)
		c.equal("the lag is over", s.GarbageLag() < collectAfter, true)
		c.equal("the listings are few", listings.Load() < lists/4, true)
	})
}
