package store

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
)

func TestKeysThatAreLargerThanTheMemoryShrink(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush list", "%d%s", 2000))
		c.do(0, fill("zadd sorted", "%[1]d %[1]d%[2]s", 2000))
		for _, m := range c.members {
			m.store.callsMemory = memory.Unpooled(200 << 10)[memory.RedisCalls]
		}
		c.expect("lpos list 1999"+padding, "1999")
		c.expect("linsert list before 1999"+padding+" new", "2001")
		c.expect("lrem list 1 1999"+padding, "1")
		c.expect("lrem list -1 0"+padding+"; del other", "1 0")
		c.expect("zremrangebyscore sorted -inf 1499", "1500")
		c.expect("lindex list -1; zrank sorted 1500"+padding+"; zscore sorted 1499"+padding, "new 0 nil")
	})
}

func TestASearchThatTakesTooLongSaysSo(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, repeated("rpush list", "%d"+strings.Repeat("x", 16_000), 0, 120))
		c.limitCaches(0)
		c.slowReads(50 * time.Millisecond)
		c.expectWords("lrem list 1 missing", "take too long")
	})
}
