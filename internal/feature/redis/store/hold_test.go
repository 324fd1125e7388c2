package store

import (
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/hold"
)

func TestAScriptThatReachesASecondKeysetWaitsWithoutLocks(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set a 1", "OK")
		gate := new(hold.Gate)
		gate.Begin()
		began := time.Now()
		do := func(lines string) string {
			call := callOf(lines)
			call.Hold = gate
			call.HeldFor = hold.For
			return c.carryOut(gateway, call)
		}
		reply := make(chan string)
		go func() { reply <- do("eval return(redis.call('incrby','b',redis.call('incr',KEYS[1]))) 1 a") }()
		time.Sleep(hold.For / 2)
		do("incr a; publish news x") // is a transaction in one keyset
		c.equal("the keys during the hold", do("mget a b"), "2 nil")
		c.equal("other calls have waited", time.Since(began) >= hold.For, false)
		c.equal("the script", <-reply, "3")
	})
}

func TestAHoldCountsTowardTheDeadline(t *testing.T) {
	for line, delayed := range map[string]time.Duration{
		"mset a 1 b 2": hold.For,
		"eval return(redis.call('incrby','b',redis.call('incr',KEYS[1]))) 1 a": 0,
	} {
		inCluster(t, func(c *cluster) {
			c.answersPings = true
			call := callOf(line)
			call.Delayed = delayed
			call.Hold = new(hold.Gate)
			call.HeldFor = hold.For
			call.Hold.Begin()
			sent := time.Now()
			time.AfterFunc(hold.For/2, func() { c.setFault(slowAt(beforeWrite, time.Minute)) })
			time.Sleep(delayed)
			reply := c.carryOut(gateway, call)
			c.equal(line+": "+reply, time.Since(sent).Round(time.Second/2), waitWithin)
		})
	}
}
