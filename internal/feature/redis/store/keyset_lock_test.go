package store

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
)

// manyNames is a transaction with more names than limitNames allows.
var manyNames = repeated("del other", "{t}missing%d", 0, 100)

func (c *cluster) limitNames() {
	c.change(func(s *state.State) { s.Settings.ValueBytesMax = 500 })
}

func TestATransactionMayNameAnyNumberOfKeysOfATag(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.limitNames()
		c.expect(fill("mset", "{t}%d %s", 200)+"; expire {t}1 1; expire {t}2 1", "OK 1 1")
		time.Sleep(2 * time.Second)
		const undeclared = "; eval return~redis.call('exists','{t}2','{t}3') 0"
		c.expect(manyNames+" {t}1 {t}199"+undeclared+"; set {t}199x v; keys {t}199*", "1 1 OK {t}199x")
		c.expect("dbsize", "198")
	})
}

func TestALockOfAWholeTagLosesNoWrite(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.limitNames()
		c.commandTakes = time.Millisecond
		var running sync.WaitGroup
		for at, lines := range []string{
			"incr {t}n", "incr {t}n; del a", "incr {t}m; del b", manyNames + "; incr {t}n",
			manyNames + "; eval return~redis.call('incr','{t}m') 0",
		} {
			running.Go(func() {
				for range 10 {
					c.do(at, lines)
					time.Sleep(3 * time.Millisecond)
				}
			})
		}
		running.Wait()
		c.expect("mget {t}n {t}m", "30 20")
	})
}

func TestALockOfAWholeTagEndsAfterItsMemberHasDied(t *testing.T) {
	for messages, want := range map[int]string{2: "1 1", 3: "1 1", 4: "8 8"} { // two locks, the staging, and the commit
		inCluster(t, func(c *cluster) {
			c.limitNames()
			c.dieAfter(messages, manyNames+"; mset {t}n 7 other 7")
			c.expect("incr {t}unrelated", "1")
			c.expect("incr {t}n; incr other", want)
		})
	}
}

func TestAnErrorNamesOneLimit(t *testing.T) {
	inCluster(t, func(c *cluster) {
		long := strings.Repeat("x", 1_000_000)
		c.expectWords(repeated("mset", "{t}%d"+long+" v", 0, 9), "failed: the transaction writes more than 8 MiB of names and small values")
		c.expect("set k "+long, "OK")
		c.expectWords("ping"+strings.Repeat("; get k", 34), "failed: the replies are larger than 32 MiB")
		c.limitNames()
		c.expectWords(fmt.Sprintf("watch %01000d", 0), "failed: can't watch the key: its name is longer than 500 bytes")
	})
}
