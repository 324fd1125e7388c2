package store

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/replica/txn"
)

// moment is time for many messages, but for no timer of a waiter.
const moment = 30 * time.Millisecond

// A client sends a blocking command as the front end does.
type client struct {
	reply atomic.Value
	tries atomic.Int64
	// hangUp makes the client leave at its next wake-up.
	hangUp atomic.Bool
}

func (cl *client) got() any { return cl.reply.Load() }

// block returns when the command has ended or sleeps. Its timeout must not be 0.
func (c *cluster) block(at int, line string) *client {
	cl := c.beginBlocking(at, line)
	time.Sleep(moment)
	return cl
}

func (c *cluster) beginBlocking(at int, line string) *client {
	args, cl, roused := strings.Fields(line), new(client), make(chan struct{}, 1)
	wait, _ := command.Named(args[0]).Wait(0, args)
	w, timeout := c.members[at].store.NewWaiter(wait.Wants, func() { roused <- struct{}{} }), time.After(wait.Timeout)
	go func() {
		defer w.Leave()
		for mustTry := !w.MaySleepAtOnce(); !cl.hangUp.Load(); mustTry = true {
			if mustTry {
				cl.tries.Add(1)
				if reply := c.do(at, line); reply != "" && reply != "nil" {
					cl.reply.Store(reply)
					return
				}
			}
			w.Sleep(mustTry)
			select {
			case <-roused:
			case <-timeout:
				if timeout = time.After(0); w.Leave() {
					cl.reply.Store("timeout")
					return
				}
			}
		}
	}()
	return cl
}

func (c *cluster) fill(lines string) {
	c.do(otherGateway, lines)
	time.Sleep(moment)
}

func TestWaitersAreWokenInOrder(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var clients []*client
		for i := range 3 * arrivalsMax {
			clients = append(clients, c.block(i%2*gateway, "BLPOP q 60"))
		}
		time.Sleep(renewEvery + pollEvery) // until then, the owners know the first waiter of each member
		for _, cl := range clients {
			cl.tries.Store(0)
		}
		for i, cl := range clients[:6] {
			c.fill(fmt.Sprint("RPUSH q ", i))
			c.equal("the reply", cl.got(), fmt.Sprint("q ", i))
		}
		c.fill("RPUSH q" + strings.Repeat(" x", len(clients)-8))
		served := 0
		for _, cl := range clients[6:] {
			if cl.got() != nil {
				served++
			}
			c.equal("a waiter has tried in vain", cl.tries.Load() > 0, cl.got() != nil)
		}
		c.equal("the waiters served", served, len(clients)-8)
	})
}

func TestEveryWayToFillAKeyWakes(t *testing.T) {
	for _, lines := range []string{
		"RPUSH q x",
		"EVAL return~redis.call('rpush','q','x') 1 q",
		"SET a 1; RPUSH q x",
		"RPUSH q x; SET z 1",
		"RENAME full q",
		"COPY full q",
		"LMOVE full q LEFT LEFT",
	} {
		inCluster(t, func(c *cluster) {
			c.fill("RPUSH full x")
			cl := c.block(gateway, "BLPOP q 60")
			c.fill(lines)
			c.equal(lines, cl.got(), "q x")
		})
	}
}

func TestWakeUpIsPassedOn(t *testing.T) {
	inCluster(t, func(c *cluster) {
		gone, next := c.block(1, "BLPOP q 60"), c.block(2, "BLPOP q 60")
		gone.hangUp.Store(true)
		c.fill("RPUSH q x")
		c.equal("after a waiter that has gone", next.got(), "q x")

		both, second := c.block(1, "BLPOP {t}a {t}b 60"), c.block(2, "BLPOP {t}b 60")
		c.fill("RPUSH {t}b y; RPUSH {t}a x")
		c.equal("the waiter for two keys", both.got(), "{t}a x")
		c.equal("after a waiter that took another key", second.got(), "{t}b y")
	})
}

func TestWakeUpDespiteFaults(t *testing.T) {
	inCluster(t, func(c *cluster) {
		cl := c.block(gateway, "BLPOP q 60")
		c.setFault(func(member int, at point) error {
			if member == 0 && (at == beforeWrite || at == beforeForward) {
				return errDown
			}
			return nil
		})
		c.fill("RPUSH q x")
		c.equal("with another runner", cl.got(), "q x")

		cl = c.block(gateway, "BLPOP q 60")
		c.setFault(func(member int, at point) error {
			if member < owners && at == beforeForward {
				return errDown
			}
			return nil
		})
		c.fill("RPUSH q y")
		c.equal("without a wake-up", cl.got(), nil)
		time.Sleep(renewEvery + pollEvery)
		c.equal("after the renewal", cl.got(), "q y")

		// The first client leaves a queue behind, so the second one sleeps without a try.
		c.block(gateway, "BLPOP q 0.01")
		c.fill("RPUSH q z")
		cl = c.block(gateway, "BLPOP q 0.01")
		c.equal("a short wait without a wake-up", cl.got(), "q z")
	})
}

func TestIdleWaitersShareReads(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.block(gateway, "BLPOP a b 1")
		var reads atomic.Int64
		c.setFault(func(_ int, at point) error {
			if at == beforeRead {
				reads.Add(1)
			}
			return nil
		})
		clients := make([]*client, 100)
		for i := range clients {
			clients[i] = c.beginBlocking(gateway, "BLPOP a b 1")
		}
		time.Sleep(time.Second + moment)
		for _, cl := range clients {
			c.equal("the reply", cl.got(), "timeout")
		}
		c.equal("the reads", reads.Load(), int64(2))
		c.equal("the writes", c.writes.Load(), int64(0))

		c.fill("SET a text")
		cl := c.block(gateway, "BLPOP a b 60")
		time.Sleep(pollEvery)
		c.equal("the key has another type", strings.HasPrefix(fmt.Sprint(cl.got()), "WRONGTYPE"), true)
	})
}

func TestPopAcrossKeysets(t *testing.T) {
	inCluster(t, func(c *cluster) {
		writesOf := func(line, want string) int64 {
			before := c.writes.Load()
			c.expect(line, want)
			time.Sleep(moment)
			return c.writes.Load() - before
		}
		c.equal("the writes without an element", writesOf("BLPOP a b c d 1", "")+writesOf("BRPOPLPUSH a b 1", "nil"), int64(0))
		c.fill("RPUSH a 1; RPUSH b 2 3")
		c.equal("the writes for the first key", writesOf("BLPOP a b c d 1", "a 1"), int64(1))
		c.equal("the writes for the second key", writesOf("BLPOP a b c d 1", "b 2"), writesOf("BLPOP a b 1", "b 3"))
	})
}

func TestPopBehindADeadMemberTakesNothingForAClientThatHasLeft(t *testing.T) {
	for _, pop := range []string{"BLPOP a 1", "BLPOP empty a 1", "BRPOPLPUSH a other 1"} {
		for hasLeft, want := range map[bool]string{false: "0", true: "1"} {
			inCluster(t, func(c *cluster) {
				c.fill("RPUSH a job")
				c.dieAfter(2, "LMOVE a b LEFT LEFT") // with both locks
				call, began := callOf(pop), time.Now()
				call.IsAbandoned = func() bool { return hasLeft && time.Since(began) > txn.Lease/2 }
				c.carryOut(otherGateway, call)
				c.expect("LLEN a", want)
				time.Sleep(callWithin) // the dead member gives up
			})
		}
	}
}

// An element moves from b to a between the reads of the two keys, so that each read finds nothing.
func TestPopAcrossKeysetsMissesNoMovingElement(t *testing.T) {
	for slow := range int64(2) {
		inCluster(t, func(c *cluster) {
			c.fill("RPUSH c x")
			var reads atomic.Int64
			c.setFault(func(member int, at point) error {
				if member == gateway && at == beforeRead && reads.Add(1) == 2+slow {
					time.Sleep(moment)
				}
				return nil
			})
			for range 20 { // the reads begin in any order
				reads.Store(0)
				cl := c.beginBlocking(gateway, "BLPOP a b c 1")
				time.Sleep(moment / 3)
				c.fill("LMOVE c b LEFT LEFT")
				time.Sleep(moment)
				c.equal("the tries", cl.tries.Load(), int64(1))
				c.equal("the element", strings.HasSuffix(fmt.Sprint(cl.got()), " x"), true)
				c.fill("RPUSH c x")
			}
		})
	}
}
