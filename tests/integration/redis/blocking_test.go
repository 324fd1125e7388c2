package redis_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// The order and the cost of wake-ups are tested in internal/feature/redis/store, and the replies in tests/integration/differential.
func TestBlocking(t *testing.T) {
	c := start(t, 3)
	c.testWaiting(t)
	c.testWaitingForEntries(t)
	c.testHangingUp(t)
	c.testHangingUpBehindALock(t)
	c.testUnblock(t)
	c.testWorkers(t)
	c.testHangingUpUnderLoad(t)
	c.testStopWithWaiters(t)
}

func (c cluster) awaitBlocked(t testing.TB, member string, count int) {
	observer := c.dial(t, member)
	defer observer.Close()
	wait.Until(t, fmt.Sprint(count, " blocked clients"), func() bool {
		return strings.Contains(observer.Do("INFO clients"), fmt.Sprintf("blocked_clients:%d\r", count))
	})
}

// blocked returns a connection whose dialogue ends in a wait. It has to be the only one at its member.
func (c cluster) blocked(t testing.TB, member, dialogue string) *redistest.Conn {
	c.awaitBlocked(t, member, 0)
	conn := c.dial(t, member)
	conn.Talk(dialogue)
	c.awaitBlocked(t, member, 1)
	return conn
}

func (c cluster) testWaiting(t testing.TB) {
	other := c.dial(t, "m2")
	waiter := c.blocked(t, "m1", "SET before 1 => OK \n BRPOP a b b 0 \n GET behind")
	waiter.Send("ECHO " + strings.Repeat("x", 20_000))
	other.Talk("SET behind 1 => OK \n ZADD b 1 x => 1 \n DEL b => 1 \n LPUSH b job => 1")
	waiter.Expect("[b job]")
	waiter.Expect("1")
	waiter.Expect(strings.Repeat("x", 20_000))

	waiter = c.blocked(t, "m1", "SELECT 1 => OK \n BLMOVE from to LEFT LEFT 0")
	other.Talk("RPUSH from job => 1 \n MOVE from 1 => 1")
	waiter.Expect("job")
	waiter.Talk("BLPOP to 0 => [to job] \n BLPOP to 0.01 => nil \n BLPOP to 0.01 => nil")
}

func (c cluster) testWaitingForEntries(t testing.TB) {
	other := c.dial(t, "m3")
	other.Talk("XADD log 1-1 f old => 1-1 \n XGROUP CREATE log g $ => OK")
	first, second := c.blocked(t, "m1", "XREAD BLOCK 0 STREAMS none log $ $"), c.blocked(t, "m2", "XREAD BLOCK 0 STREAMS log 1-1")
	consumer := c.blocked(t, "m3", "XREADGROUP GROUP g c BLOCK 0 STREAMS log >")
	other.Talk("XADD log 2-1 f new => 2-1")
	for _, reader := range []*redistest.Conn{first, second, consumer} {
		reader.Expect("[[log [[2-1 [f new]]]]]")
	}
	consumer.Talk("XREADGROUP GROUP g other BLOCK 0 STREAMS log 0 => [[log []]]")

	consumer = c.blocked(t, "m1", "XREADGROUP GROUP g c BLOCK 0 STREAMS log >")
	other.Talk("XGROUP SETID log g 1-1 => OK")
	consumer.Expect("[[log [[2-1 [f new]]]]]")
	consumer = c.blocked(t, "m1", "XREADGROUP GROUP g c BLOCK 0 STREAMS log >")
	other.Talk("DEL log => 1")
	consumer.Expect("-NOGROUP...")
}

func (c cluster) testHangingUp(t testing.TB) {
	for _, behind := range []string{"", "\n" + strings.Repeat("RPUSH left behind\n", 1000)} {
		gone := c.blocked(t, "m1", "BLPOP left 0"+behind)
		_ = gone.Conn.(*net.TCPConn).CloseWrite()
		c.dial(t, "m2").Talk("RPUSH left job => 1")
		gone.Expect(redistest.Closed)
		c.dial(t, "m2").Talk("LPOP left 5 => [job]")
	}
}

func (c cluster) testHangingUpBehindALock(t testing.TB) {
	c.popBehindALock(t, func(gone *redistest.Conn) bool {
		_ = gone.Conn.(*net.TCPConn).CloseWrite()
		return gone.Next() == redistest.Closed
	})
	// A member that has no room to read on could not see a hang-up.
	c.popBehindALock(t, func(flooder *redistest.Conn) bool {
		go func() { _, _ = flooder.Conn.Write(make([]byte, bufferBytes)) }()
		return strings.Contains(flooder.Next(), "fill the member's buffers")
	})
}

// popBehindALock sends pops while a script has their key, until isDropped reports true of one. That pop must take nothing.
func (c cluster) popBehindALock(t testing.TB, isDropped func(*redistest.Conn) bool) {
	other := c.dial(t, "m1")
	wait.Until(t, "a pop that comes while a script has its key", func() bool {
		holder, popper := c.dial(t, "m1"), c.dial(t, "m1")
		defer holder.Close()
		defer holder.Next()
		defer popper.Close()
		other.Do("DEL locked")
		other.Talk("RPUSH locked job => 1")
		// A transaction that publishes takes its locks at once, without trying a joint write.
		holder.Talk(`MULTI => OK
			PUBLISH nobody x => QUEUED
			EVAL "while true do end" 2 locked further => QUEUED`)
		other.Talk("MULTI => OK \n PUBLISH nobody x => QUEUED \n MSET delay 1 more 1 => QUEUED")
		holder.Send("EXEC")
		other.Do("EXEC") // it takes longer than the script's locks, as a rule
		popper.Send("BLPOP locked 0")
		return isDropped(popper)
	})
	other.Talk("LPOP locked 5 => [job]")
}

func (c cluster) testHangingUpUnderLoad(t testing.TB) {
	limitRate := func(rate uint32) {
		wait.For(t, "the change of the rate", func(ctx context.Context) error {
			change := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "redis", RequestRate: &rate}}
			_, err := c.Member("m1").Client().Admin().UpdateBucketType(ctx, change)
			return err
		})
	}
	other := c.dial(t, "m1")
	other.Talk("RPUSH limited" + strings.Repeat(" job", 5000) + " => 5000")
	limitRate(6)
	defer limitRate(0)
	// Each pop that is admitted uses up the rate, so a later one has to pause.
	wait.Until(t, "a pop that is dropped in its pause", func() bool {
		gone := c.dial(t, "m1")
		defer gone.Close()
		gone.Send("BLPOP limited 0")
		_ = gone.Conn.(*net.TCPConn).CloseWrite()
		return gone.Next() == redistest.Closed
	})
	other.Talk("BLPOP limited 0.001 => [limited job]") // the load delays it beyond its timeout
}

func (c cluster) testUnblock(t testing.TB) {
	waiter, other := c.dial(t, "m1"), c.dial(t, "m1")
	id := waiter.Do("CLIENT ID")
	other.Talk("CLIENT UNBLOCK " + id + " => 0 \n CLIENT UNBLOCK x => -ERR value... \n CLIENT UNBLOCK 1 x => -ERR CLIENT UNBLOCK reason...")
	for reason, reply := range map[string]string{"": "nil", "TIMEOUT": "nil", "error": "-UNBLOCKED..."} {
		waiter.Send("BZPOPMIN never 0")
		c.awaitBlocked(t, "m1", 1)
		other.Talk("CLIENT LIST ID " + id + " => ... flags=b ... \n CLIENT UNBLOCK " + id + " " + reason + " => 1")
		waiter.Expect(reply)
		waiter.Talk("CLIENT INFO => ... flags=N ...")
	}
}

// Each job reaches exactly one worker.
func (c cluster) testWorkers(t testing.TB) {
	const workers, each = 9, 10
	var running sync.WaitGroup
	taken := make(chan string, workers*each)
	for i := range workers {
		worker := c.dial(t, fmt.Sprint("m", 1+i%3))
		worker.Send(strings.Repeat("BRPOP high low 0\n", each))
		running.Go(func() {
			for range each {
				taken <- worker.Next()
			}
		})
	}
	producer, left := c.dial(t, "m1"), map[string]bool{}
	for i := range workers * each {
		job := fmt.Sprint([]string{"high ", "high ", "low "}[i%3], i)
		producer.Do("LPUSH " + job)
		left["["+job+"]"] = true
	}
	running.Wait()
	for close(taken); len(taken) > 0; {
		delete(left, <-taken)
	}
	if len(left) > 0 {
		t.Fatalf("no worker has got %v", left)
	}
}

func (c cluster) testStopWithWaiters(t testing.TB) {
	first, second := c.blocked(t, "m3", "BLPOP last 0"), c.blocked(t, "m2", "BLPOP last 0")
	if err := c.Stop("m3"); err != nil {
		t.Fatal(err)
	}
	first.Expect(redistest.Closed)
	c.dial(t, "m1").Talk("RPUSH last job => 1")
	second.Expect("[last job]")
}

// A member with a Sentinel port would close the connection instead.
func TestReadOfNewEntriesWaitsForAMajority(t *testing.T) {
	t.Parallel()
	c := startWith(t, 3, "")
	if err := errors.Join(c.Stop("m2"), c.Stop("m3")); err != nil {
		t.Fatal(err)
	}
	c.blocked(t, "m1", "XREAD BLOCK 0 STREAMS log $")
}
