package redis_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/redistest"
)

// Each refusal is tried with keys of one group, which a runner executes, and of several, which a transaction locks.
func (c cluster) testAllOrNothing(t *testing.T) {
	conn := c.dial(t, "m1")
	for _, tag := range []string{"", "{shop}"} {
		balance, list, text := tag+"balance", tag+"list", tag+"text"
		conn.Do(redistest.Command("RPUSH", list, large))
		conn.Talk("SET " + balance + " 100 => OK \n SETRANGE " + text + " 5000 x => 5001")
		eval := func(source string) string {
			return redistest.Command("EVAL", "redis.call('DECR', KEYS[1]) "+source, "2", balance, list)
		}
		push := redistest.Command("RPUSH", list, "a", large+large)
		for _, refused := range []string{
			push,
			"SETRANGE " + text + " 20000000 x",
			"LCS " + text + " " + text,
			redistest.Command("PUBLISH", large[:1025], "x"),
			redistest.Command("PUBLISH", "news", strings.Repeat("x", 1<<20+1)),
			redistest.Command("SCRIPT", "LOAD", strings.Repeat(" ", 300<<10)),
			eval("redis.pcall('RPUSH', KEYS[2], ('x'):rep(2e6))"),
			eval("redis.pcall('SETRANGE', KEYS[1], 2e7, 'x')"),
			eval("return ('x'):rep(2e8)"),
			eval("redis.call('PFADD', 'log', 'a')"),
			eval("redis.call('INFO')"),
			eval("local function f(n) return n > 0 and 1 + f(n - 1) or 0 end return f(3000)"),
			eval(strings.Repeat("type(function() end) ", 600)),
		} {
			conn.Send("MULTI", "DECR "+balance, refused, "EXEC", refused, "GET "+balance)
			for _, want := range []string{"OK", "QUEUED", "QUEUED", "-ERR the transaction has changed nothing: ...", "-ERR ...", "100"} {
				conn.Expect(want)
			}
		}
		// The commands of a pipeline are no transaction, and neither do the errors that Redis has too take anything back.
		conn.Send("DECR "+balance, push, eval("redis.call('INCR', KEYS[2])"))
		for _, want := range []string{"99", "-ERR a name or an element ...", "-WRONGTYPE ..."} {
			conn.Expect(want)
		}
		conn.Talk(fmt.Sprintf(`MULTI => OK
			DECR %s => QUEUED
			INCR %s => QUEUED
			SETRANGE %s 600000000 x => QUEUED
			EXEC => [97 -WRONGTYPE ... -ERR string exceeds ...]`, balance, list, text))
	}
	conn.Send("MULTI", "DECR balance", redistest.Command("EVAL", "while true do end", "0"), "EXEC", "GET balance")
	for _, want := range []string{"OK", "QUEUED", "QUEUED", "-ERR the transaction has changed nothing: ...1s of time", "97"} {
		conn.Expect(want)
	}
}

func (c cluster) testSlowPatterns(t *testing.T) {
	conn, listener := c.dial(t, "m1"), c.dial(t, "m1")
	listener.Talk("SUBSCRIBE " + large[:1000] + " => ...")
	conn.Do(redistest.Command("SADD", "texts", large))
	conn.Do(redistest.Command("SET", large[:500], "1"))
	long, class := "*"+large[:400_000]+"y", "*["+strings.Repeat("y", 2<<20)+"]"
	for _, args := range [][]string{
		{"SSCAN", "texts", "0", "MATCH", long},
		{"EVAL", "return redis.pcall('SSCAN', KEYS[1], 0, 'MATCH', ARGV[1])", "1", "texts", long},
		{"KEYS", class},
		{"SCAN", "0", "COUNT", "100000", "MATCH", class},
		{"PUBSUB", "CHANNELS", class},
		{"CONFIG", "GET", class},
		{"COMMAND", "LIST", "FILTERBY", "PATTERN", class},
	} {
		conn.Send(redistest.Command(args...))
		conn.Expect("-ERR the pattern takes too long...")
	}
	conn.Talk("SSCAN texts 0 MATCH *xx[x-z]*x => [0 [xxx...]]")
}
