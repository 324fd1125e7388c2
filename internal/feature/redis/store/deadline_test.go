package store

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
)

// slowAt makes all members take a time at a point.
func slowAt(slow point, d time.Duration) fault {
	return func(_ int, at point) error {
		if at == slow {
			time.Sleep(d)
		}
		return nil
	}
}

// setTimeout sets the request timeout of the Redis bucket type.
func (c *cluster) setTimeout(d time.Duration) {
	c.change(func(s *state.State) {
		redis := s.BucketTypes[state.RedisType]
		redis.Time = d
		s.BucketTypes[state.RedisType] = redis
	})
}

// patientTimeout is a request timeout for tests of what happens during a long wait.
const patientTimeout = 6 * time.Second

// answerWithin is the time in which the manual promises an answer, and resentAfter is the timeout of go-redis.
const answerWithin, resentAfter = 2500 * time.Millisecond, 3 * time.Second

func TestSlowOwnersOnlyDelayACommand(t *testing.T) {
	for _, slow := range []struct {
		at              point
		takes           time.Duration
		line, condition string
	}{
		{beforeWrite, 2500 * time.Millisecond, "mset a 1 b 2", "OK"},
		{beforeForward, 5 * time.Second, "incr k", "1"},
		{beforeRead, 3 * time.Second, "mget a b", "nil nil"},
		{beforePageWrite, 5 * time.Second, fill("rpush k", "%d%s", 400), "400"},
		{beforePageWrite, 5 * time.Second, fill("incr a; rpush k", "%d%s", 400), "1 400"},
	} {
		inCluster(t, func(c *cluster) {
			c.answersPings = true
			c.disks.LastSync = time.Second
			c.setFault(slowAt(slow.at, slow.takes))
			c.expect(slow.line, slow.condition)
			c.equal("repeated batches", c.repeats.Load(), int64(0))
		})
	}
}

func TestSlowOwnersKeepOneRunnerAfterATimeout(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.disks.LastSync = time.Second
		began := time.Now()
		c.setFault(func(member int, at point) error {
			if at != beforeWrite {
				return nil
			}
			c.equal("the runner", member, 0)
			if time.Since(began) > callWithin {
				return nil
			}
			time.Sleep(callWithin)
			return errLost
		})
		c.expect("incr k", "1")
	})
}

func TestTransactionsQueueBeyondTheDeadlineOnlyIfOwnersAreSlow(t *testing.T) {
	for write, clients := range map[time.Duration]int{400 * time.Millisecond: 4, 30 * time.Millisecond: 50} {
		inCluster(t, func(c *cluster) {
			c.answersPings = true
			c.setFault(slowAt(beforeWrite, write))
			began := time.Now()
			var running sync.WaitGroup
			for i := range clients {
				running.Go(func() { c.do(gateway+i%2, "incr a; incr b") })
			}
			running.Wait()
			if write > c.agreed.Load().Settings.ReadAfter {
				c.expect("get b", fmt.Sprint(clients))
			} else {
				c.equal("all are answered before clients give up", time.Since(began) <= answerWithin, true)
			}
		})
	}
}

func TestWhenACommandWithoutAnAnswerFails(t *testing.T) {
	for name, stuck := range map[string]struct{ timeout, lastSync, unsynced, failsAfter time.Duration }{
		"the disks hang":       {replica.DefaultTimeout, 0, time.Minute, waitWithin},
		"the owners seem well": {replica.DefaultTimeout, 0, 0, waitWithin},
		"the disks are slow":   {replica.DefaultTimeout, time.Second, 0, batchTimeMax},
		"the timeout is set":   {7 * time.Second, time.Second, 0, 6 * time.Second},
	} {
		inCluster(t, func(c *cluster) {
			c.answersPings = true
			c.disks.LastSync = stuck.lastSync
			c.disks.Unsynced = stuck.unsynced
			c.setTimeout(stuck.timeout)
			c.setFault(slowAt(beforeWrite, time.Minute))
			for _, line := range []string{"set k 1", "mset a 1 b 2"} {
				began := time.Now()
				c.equal("success", strings.HasPrefix(c.do(gateway, line), "OK"), false)
				c.equal(name, time.Since(began).Round(time.Second/2), stuck.failsAfter)
			}
		})
	}
}

func TestAStallEndsAWriteBeforeClientsResendIt(t *testing.T) {
	for _, line := range []string{
		"incr k", "incr a; incr b", "mset" + numbered(" k%d 1", 1000), "mset" + numbered(" {tag}%d 1", 1000), "eval return(1) 2 a b",
	} {
		for _, queued := range []time.Duration{0, time.Second, waitWithin} {
			for working := range int64(4) { // the stall begins at each step of a transaction
				inCluster(t, func(c *cluster) {
					var writes atomic.Int64
					c.setFault(func(_ int, at point) error {
						if at == beforeWrite && writes.Add(1) > working {
							time.Sleep(time.Minute)
						}
						return nil
					})
					call, began := callOf(line), time.Now()
					call.Queued = queued
					c.carryOut(gateway, call)
					isManyKeys := call.KeyCount() > 2 // they get their time even after a wait
					if took := time.Since(began); took > answerWithin || !isManyKeys && queued+took >= resentAfter {
						c.Errorf("%.20s, after %v in the queue and %d writes: the answer takes %v", line, queued, working, took)
					}
				})
			}
		}
	}
}

func TestALongExecutionDoesNotCountAsAWait(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.commandTakes = 100 * time.Millisecond
		c.expect("eval for~i=1,30~do~redis.call('incr',KEYS[2])~end 2 a b", "nil")
		c.expect("get b", "30")
	})
}

func TestAHealthyClusterEndsAReadBeforeClientsGiveUp(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		began := time.Now()
		c.setFault(func(_ int, at point) error {
			if at != beforeRead {
				return nil
			}
			time.Sleep(max(waitWithin-time.Since(began), liveness.AnswerWithin))
			return errSilent
		})
		c.equal("success", c.do(gateway, "mget a b") == "nil nil", false)
		c.equal("it ends in time", time.Since(began) < resentAfter, true)
	})
}

func TestAQueueOfTransactionsServesTheClientsThatStillWait(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.setFault(slowAt(beforeWrite, 50*time.Millisecond))
		const clientTimeout = 5 * time.Second
		var inTime, late atomic.Int64
		var running sync.WaitGroup
		for range 600 { // several times the capacity
			c.members[gateway].store.recordSlow()
			running.Go(func() {
				call, began := callOf("mset a 1 b 2"), time.Now()
				call.HasHungUp = func() bool { return time.Since(began) > clientTimeout }
				c.carryOut(gateway, call)
				switch {
				case call.Replies == nil:
				case call.HasHungUp():
					late.Add(1)
				default:
					inTime.Add(1)
				}
			})
			time.Sleep(100 * time.Millisecond)
		}
		running.Wait()
		if late.Load()*10 > inTime.Load() {
			t.Errorf("%d transactions were answered in time, and %d too late", inTime.Load(), late.Load())
		}
	})
}

func TestAClientThatClosesAtOnceIsServedBySlowOwners(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.disks.LastSync = time.Second
		c.setFault(slowAt(beforeWrite, 2500*time.Millisecond))
		call := callOf("mset a 1 b 2")
		call.HasHungUp = func() bool { return true }
		c.carryOut(gateway, call)
		c.expect("get b", "2")
	})
}

func TestAClientThatGivesUpTakesNoGraceFromOtherDatabases(t *testing.T) {
	for db, want := range []string{"failed", "1 1"} {
		inCluster(t, func(c *cluster) {
			c.answersPings = true
			c.members[gateway].store.recordSlow()
			impatient, patient := c.client(countBoth), c.client(countBoth)
			impatient.call.HasHungUp = func() bool { return true }
			impatient.call.Delayed = callWithin
			patient.call.DB = db
			end, _ := c.members[gateway].store.keyQueues.AwaitAlone([]command.Key{{DB: db, Name: "b"}}, time.Now())
			time.AfterFunc(callWithin+time.Second, end)
			clients := []*requester{impatient, patient}
			run := c.queueUp(clients...)
			time.Sleep(time.Second)
			run()
			c.expectReplies(clients, 0, "failed", want)
		})
	}
}
