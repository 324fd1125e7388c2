package redis_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// bufferBytes is the budget of a member with the least memory.
const bufferBytes = 32 << 20

var large = strings.Repeat("x", 900<<10)

// figure returns a number of INFO.
func (c cluster) figure(t *testing.T, name string) int {
	n, _ := strconv.Atoi(regexp.MustCompile(name + `:(-?\d+)`).FindStringSubmatch(c.once(t, "m1", "INFO"))[1])
	return n
}

func (c cluster) testLimits(t *testing.T) {
	c.dial(t, "m1").Do(redistest.Command("SET", "large", large))
	for name, test := range map[string]func(*testing.T){
		"malformed": c.testMalformed, "too large": c.testTooLarge, "unread replies": c.testUnreadReplies,
		"endless transaction": c.testEndlessTransaction, "slow subscriber": c.testSlowSubscriber,
		"all or nothing": c.testAllOrNothing, "slow patterns": c.testSlowPatterns,
	} {
		t.Run(name, test)
		wait.Until(t, "the release of all memory after "+name, func() bool { return c.figure(t, "mem_clients_normal") == 0 })
	}
	t.Run("too many clients", func(t *testing.T) {
		for range clientsMax + 1 {
			if c.dial(t, "m1").Do("PING") == "-ERR max number of clients reached" {
				return
			}
		}
		t.Error("all were served")
	})
}

func (c cluster) testMalformed(t *testing.T) {
	for request, want := range map[string]string{
		"*x":                          "-ERR Protocol error: invalid multibulk length",
		"*1\r\n$9999999999":           "-ERR Protocol error: invalid bulk length",
		"*1\r\n:1":                    "-ERR Protocol error: expected '$', got ':'",
		`GET "k`:                      "-ERR Protocol error: unbalanced quotes in request",
		large[:70_000]:                "-ERR Protocol error: too big inline request",
		"POST / HTTP/1.1":             redistest.Closed,
		"GET / HTTP/1.1":              redistest.Closed,
		"PUT / HTTP/1.1\r\nhost: web": "-ERR unknown command...",
	} {
		conn := c.dial(t, "m1")
		conn.Send("SET before 1", request, "SET behind 1")
		conn.Expect("OK")
		conn.Expect(want)
		conn.Expect(redistest.Closed)
	}
	c.dial(t, "m1").Talk("EXISTS behind => 0")
}

func (c cluster) testTooLarge(t *testing.T) {
	for _, announcement := range []string{"*2147483647\r\n$500000000", "*1\r\n$16000000"} {
		announcer := c.dial(t, "m1")
		announcer.Send("SET announced 1", announcement)
		announcer.Expect("OK") // although the next command is incomplete
		if held := c.figure(t, "mem_clients_normal"); held != 0 {
			t.Errorf("%q holds %d bytes", announcement, held)
		}
	}
	conn := c.dial(t, "m1")
	for name, times := range map[string]int{"RPUSH": 2, "SET": 24} {
		conn.Send(redistest.Command(name, "huge", strings.Repeat(large, times)))
		conn.Expect("-ERR ...value_bytes_max...")
	}
	conn.Talk("EXISTS huge => 0")
}

func (c cluster) testUnreadReplies(t *testing.T) {
	const gets = 60
	slow := c.dial(t, "m1")
	slow.Send(strings.Repeat("GET large\nPING\n", gets/2), strings.Repeat("GET large\n", gets))
	wait.Until(t, "replies that wait", func() bool { return c.figure(t, "mem_clients_normal") > bufferBytes/4 })
	c.dial(t, "m1").Talk("GET large => xxx...")
	for got := 0; got < gets/2+gets; {
		if reply := slow.Next(); reply == large {
			got++
		} else if reply != "PONG" {
			t.Fatalf("after %d values: %.100s", got, reply)
		}
		if held := c.figure(t, "mem_clients_normal"); held > bufferBytes {
			t.Fatalf("one connection holds %d bytes", held)
		}
	}
}

func (c cluster) testEndlessTransaction(t *testing.T) {
	conn := c.dial(t, "m1")
	conn.Talk("MULTI => OK")
	for queued := 0; conn.Do(redistest.Command("SET", "queued", large)) == "QUEUED"; queued += len(large) {
		if queued > bufferBytes {
			t.Fatal("a transaction has no bound")
		}
	}
	conn.Talk("EXEC => -EXECABORT... \n EXISTS queued => 0")
}

func (c cluster) testSlowSubscriber(t *testing.T) {
	const messages = 40
	slow, publisher := c.dial(t, "m1"), c.dial(t, "m1")
	slow.Talk("SUBSCRIBE flood => [subscribe flood 1]")
	for i := range messages {
		publisher.Do(redistest.Command("PUBLISH", "flood", strconv.Itoa(i)+large))
	}
	for i := range messages {
		if reply := slow.Next(); reply == redistest.Closed {
			return
		} else if !strings.HasPrefix(reply, "[message flood "+strconv.Itoa(i)+"x") {
			t.Fatalf("message %d was lost silently: got %.30s", i, reply)
		}
	}
	t.Error("all messages were kept")
}
