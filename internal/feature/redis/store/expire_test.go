package store

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

func TestExpiredKeysGoHoweverSlowTheirPagesAre(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, repeated("ping", "; setex {t}%d 1 "+strings.Repeat("x", 20_000), 0, 120))
		c.limitCaches(200 << 10)
		c.slowReads(50 * time.Millisecond)
		c.collect()
		time.Sleep(3 * time.Minute)
		c.equal("the bytes of pages", c.storedBytes(state.RedisPagesType), 0)
	})
}

func TestACollectorReportsRepeatedFailures(t *testing.T) {
	for failures, want := range map[int64]int64{2: 0, 3: 1} {
		inCluster(t, func(c *cluster) {
			c.do(0, fill("mset", "{t}%d %s", 200))
			var listings, reports atomic.Int64
			c.members[0].beforeListing = func(replica.Range) error {
				if listings.Add(1) <= failures {
					return errDown
				}
				return nil
			}
			go c.members[0].store.Collect(func(keyset.ID, error) { reports.Add(1) })
			time.Sleep(time.Minute)
			c.equal("the reports", reports.Load(), want)
		})
	}
}

func TestExpiredKeysThatStayHoldUpNoGarbage(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("mset", "{t}%d %s", 200))
		c.do(0, fill("rpush {t}gone", "%d%s", 4000))
		c.do(0, repeated("del {t}gone", "; expire {t}%d 1", 0, 200))
		time.Sleep(time.Minute)
		var writes atomic.Int64
		c.setFault(func(_ int, at point) error {
			if at == beforeWrite && writes.Add(1) > 1 { // the first one precedes the census
				return errDown
			}
			return nil
		})
		pass := c.search(0, "{t}")
		c.equal("the expired keys stay", len(pass.failed), 1)
		c.equal("garbage is found", pass.found > 0, true)

		var listings atomic.Int64
		c.members[0].beforeListing = func(replica.Range) error {
			listings.Add(1)
			writes.Store(0)
			return nil
		}
		c.members[0].store.pagesListedMax = 1
		c.equal("the garbage that several stages find", c.search(0, "{t}").found >= pass.found, true)
		c.equal("the collector goes on to later partitions", listings.Load() > 1, true)
	})
}
