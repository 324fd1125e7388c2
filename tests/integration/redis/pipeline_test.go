package redis_test

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
)

func (c cluster) testJoinedWrites(t *testing.T) {
	transactions := func() float64 {
		n, err := process.Metric(t.Context(), c.Member("m1").Endpoints().HTTP, "ringd_redis_transactions_total")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	conn, before := c.dial(t, "m1"), transactions()
	conn.Talk(`MSET j1 1 j2 1 => OK
		EVAL "return redis.call('INCR', KEYS[1])" 2 j2 j3 => 2
		MULTI => OK
		INCR j3 => QUEUED
		INCR j4 => QUEUED
		EXEC => [1 1]
		INCR j4 => 2`)
	if got := transactions() - before; got != 1 {
		t.Errorf("a pipeline's three writes to the same groups took %v transactions", got)
	}
	conn.Talk(`RENAME j1 j5 => OK
		EVAL "redis.call('DEL', KEYS[1]) redis.call('INFO')" 2 j5 j2 => -ERR ...
		EVAL "redis.call('DEL', KEYS[1]) while true do end" 2 j5 j2 => -ERR ...1s of time
		RENAME j5 j6 => OK
		MGET j1 j5 j6 => [nil nil 1]`)
}
