package store

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

func TestAScriptScansManyKeysWithASmallCount(t *testing.T) {
	script := strings.Join(strings.Fields(`local at, deleted = '0', 0
		repeat
			local page = redis.call('scan', at, 'match', '*:old', 'count', 10)
			for _, key in ipairs(page[2]) do deleted = deleted + redis.call('del', key) end
			at = page[1]
		until at == '0'
		return deleted`), "~")
	inCluster(t, func(c *cluster) {
		c.expect(repeated("mset", "{t}%d v", 0, 3000), "OK")
		c.expect(repeated("mset", "%d:old v", 0, 5), "OK")
		c.members[otherGateway].beforeListing = func(replica.Range) error {
			time.Sleep(20 * time.Millisecond)
			return nil
		}
		c.expect("eval "+script+" 0", "5")
		c.expect("eval return#redis.call('scan',0,'count',10)[2] 0", "10")
	})
}
