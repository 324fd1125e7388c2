package store

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

// tagsOfOneCell returns two tags whose keysets have the same partition, and nearly the same hash.
func (c *cluster) tagsOfOneCell() (string, string) {
	seen := make(map[scanCursor]string)
	for i := 0; ; i++ {
		id := keyset.Of(command.Key{Name: strconv.Itoa(i)})
		hash, _ := keyset.HashIn(id.Name)
		cell := cursorAt(c.agreed.Load().Partition(id.Key()), hash) >> (3 + 32 - cellBits)
		if other, ok := seen[cell]; ok {
			return other, strconv.Itoa(i)
		}
		seen[cell] = strconv.Itoa(i)
	}
}

func TestScanOfLargeTags(t *testing.T) {
	inCluster(t, func(c *cluster) {
		a, b := c.tagsOfOneCell()
		for tag, keys := range map[string]int{a: 1500, b: 1000, "large": 1000, "small": 20} {
			c.expect(repeated("mset", "{"+tag+"}%d some-value", 0, keys), "OK")
		}
		c.expect(repeated("mset", "%d v", 0, 30), "OK")
		const all = 3550
		found, calls := make(map[string]int), 0
		for at := "0"; calls == 0 || at != "0"; calls++ {
			page := strings.Fields(c.do(calls%len(c.members), "scan "+at+" count 50"))
			if number, err := strconv.ParseUint(page[0], 10, 53); err != nil || len(page) > 150 || calls > all/40 {
				c.Fatalf("call %d: cursor %d, %v, and %d keys", calls, number, err, len(page)-1)
			}
			for _, name := range page[1:] {
				found[name]++
			}
			at = page[0]
		}
		c.equal("distinct keys", len(found), all)
		c.equal("the most times that a key came", slices.Max(slices.Collect(maps.Values(found))), 1)
		c.expect("dbsize", fmt.Sprint(all))
		c.expect("keys {large}999", "{large}999")
		c.expect("del {large}999; set {large}9999 v; keys {large}999*", "1 OK {large}9999")
		c.equal("a random key exists", c.do(0, "exists "+c.do(0, "randomkey")), "1")

		c.collect()
		c.expect("flushdb", "OK")
		c.expect("dbsize", "0")
		c.equal("pages", c.storedBytes(state.RedisPagesType), 0)
	})
}

func TestWalkGoesOnAfterAMissingPage(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		fill := func(value string) { c.equal("the write", c.do(0, repeated("mset", "{t}%d "+value, 0, 3000)), "OK") }
		fill("first-value")
		count := 0
		c.must(databaseWalk{store: c.members[gateway].store, ctx: c.Context()}.from(0, 10, func(_ scanCursor, g *listedKeyset) bool {
			for range g.from(0) {
				if count++; count == 1 {
					fill("second-value")
					time.Sleep(time.Minute)
				}
			}
			return true
		}))
		c.equal("keys", count, 3000)

		c.mu.Lock()
		for k := range c.mu.keys {
			if k.Type == state.RedisPagesType {
				delete(c.mu.keys, k)
			}
		}
		c.mu.Unlock()
		c.expectWords("dbsize", "missing")
		c.expect("flushdb", "OK")
		c.expect("dbsize", "0")
	})
}

func TestAScriptListsItsOwnWrites(t *testing.T) {
	inCluster(t, func(c *cluster) {
		const (
			keys   = "redis.call('keys','*')"
			dbsize = "redis.call('dbsize')"
		)
		c.expect("eval redis.call('set',KEYS[1],1)return~"+keys+" 1 a", "a")
		c.expect("eval redis.call('set','b',1)redis.call('del','a')return~"+keys+" 0", "b")
		c.expect("eval redis.call('rename','b','{t}c')return~redis.call('scan',0)[2] 0", "{t}c")
		c.expect("eval redis.call('set','d',1)local~n="+dbsize+"redis.call('del','d')return{n,"+dbsize+"} 0", "2 1")

		// A script that is aborted after a listing still leaves no write.
		c.expectWords("eval redis.call('set','e',1)"+dbsize+"redis.call('pfadd','e',1) 0", "HyperLogLog")
		c.expect("keys *", "{t}c")

		c.expect("mset f 1 g 1", "OK")
		var reads atomic.Int64
		c.members[otherGateway].beforeListing = func(replica.Range) error {
			if reads.Add(1) > 200 {
				return errors.New("the script does not end")
			}
			return nil
		}
		c.expect("eval while~"+dbsize+">0~do~redis.call('del',redis.call('randomkey'))end~return~1 0", "1")
		c.expect("dbsize", "0")
	})
}
