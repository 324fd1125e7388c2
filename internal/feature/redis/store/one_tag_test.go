package store

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

func (c *cluster) doIn(db int, lines string) string {
	call := callOf(lines)
	call.DB = db
	return c.carryOut(otherGateway, call)
}

func TestADatabaseWithOneTagNeedsNoTransactions(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var transactions atomic.Int64
		c.members[otherGateway].store.counters.Transactions = &transactions
		const lines = "rpush {a}l job; lmove {a}l {b}l left left; eval return(redis.call('incr','undeclared')) 1 k; exists {b}l undeclared"
		c.equal("the replies", c.doIn(command.FirstWithOneTag, lines), "1 job 1 2")
		c.equal("the transactions", transactions.Load(), int64(0))
		c.equal("the replies in another database", c.doIn(command.FirstWithOneTag-1, lines), "1 job 1 2")
		c.equal("the transactions there", transactions.Load(), int64(1))
	})
}

// restoreAs saves all keysets of a database, and restores them in another one.
func (c *cluster) restoreAs(from, to int) {
	s := c.members[gateway].store
	for k, object := range c.liveKeys() {
		id := keyset.At(k)
		if k != id.Key() || id.DB != from {
			continue
		}
		saved, err := s.Save(id, storedIn(object).value)
		c.must(err)
		if target := (keyset.ID{DB: to, Name: id.Name}); saved.Whole == nil {
			_, err = c.restore(target, c.save(id, func() {}))
		} else {
			whole, _ := keyset.Decode(saved.Whole, nil)
			_, err = s.Restore(target, whole, nil, true)
		}
		c.must(err)
	}
}

func TestBackupsGoIntoEitherKindOfDatabase(t *testing.T) {
	for _, elements := range []int{1, 100} { // without pages, and with them
		inCluster(t, func(c *cluster) {
			c.expect("mset a 1 {t}b 2 {t}c 3; "+repeated("rpush l", "%01000d", 0, elements), fmt.Sprint("OK ", elements))
			c.equal("other keys", c.doIn(16, "mset a old mine 4"), "OK")
			c.restoreAs(0, 16)
			c.restoreAs(16, 1)
			for _, db := range []int{16, 1} {
				c.equal("the keys", c.doIn(db, "mget a {t}b {t}c mine; llen l; lindex l 0; dbsize"), fmt.Sprint("1 2 3 4 ", elements, " ", strings.Repeat("0", 1000), " 5"))
			}
		})
	}
}
