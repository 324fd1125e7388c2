package store

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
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
		for k := range c.liveKeys() {
			if name, isPage := pageAt(0, k.Key); isPage {
				c.mu.Lock()
				delete(c.mu.keys, k)
				c.mu.Unlock()
				c.members[0].store.cache.drop(name)
			}
		}
		var reported atomic.Value
		go c.members[0].store.Collect(func(id group.ID, _ error) { reported.Store(id) })
		time.Sleep(time.Minute)
		c.equal("the reported group", reported.Load(), group.Of(command.Key{Name: "{t}"}))
		c.expect("flushdb", "OK")
	})
}

func TestABackupUnderAWrongClockHoldsPagesOnlyForMinutes(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush k", "%d%s", 1000))
		const year = 365 * 24 * time.Hour
		c.clocks[0].latest = year
		c.must(c.members[0].store.keepPages(group.Of(command.Key{Name: "k"})))
		synctest.Wait()
		c.clocks[0].latest = 0
		c.expect("del k", "1")
		c.collect()
		time.Sleep(10 * time.Minute)
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
	})
}
