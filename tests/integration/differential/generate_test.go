package differential

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
)

// A request is a command for both servers.
type request struct {
	args []string
	// subject is the command whose reply the request gets, in lower case. For a script, that is the command that it calls.
	subject string
}

func newRequest(args ...string) request { return request{args, strings.ToLower(args[0])} }

// A generator draws requests. The same seed gives the same requests.
type generator struct {
	grammar grammar
	random  *rand.Rand
	redis   reference
	member  bool // the requests go to a member, and not only to an execution
	large   bool // the grammar has the rules of large.txt
}

func (g *generator) oneIn(n int) bool { return g.random.IntN(n) == 0 }

// next returns a few requests, after which both servers have the same data and no open transaction.
func (g *generator) next() []request {
	switch {
	case g.member && g.oneIn(20):
		return g.transaction()
	case g.member && g.oneIn(100):
		return []request{g.draw("served")}
	}
	return g.step()
}

func (g *generator) step() []request {
	r := g.draw("command")
	if g.large && g.oneIn(6) {
		r = g.draw("resize")
	}
	before, after := settle(r)
	before = append(before, g.redis.prepareStream(r)...)
	if g.oneIn(8) && !(g.redis.is70 && r.is(blockingPops)) { // 7.0 refuses these in scripts
		r = g.inScript(r)
	}
	return slices.Concat(before, []request{r}, after)
}

func (g *generator) draw(rule string) request {
	for {
		args := g.grammar.expand(g.random, rule)
		for g.oneIn(6) {
			args = g.spoil(args)
		}
		if r := newRequest(args...); g.redis.isComparable(r) && !(g.member && r.surprisesWatcher()) && (!g.large || isComparableIfLarge(r)) {
			return r
		}
	}
}

// spoil changes, adds or drops an argument.
func (g *generator) spoil(args []string) []string {
	from := 1 + g.random.IntN(len(args))
	to := min(from+1, len(args))
	switch wrong := g.grammar.expand(g.random, "wrong"); g.random.IntN(6) {
	case 0:
		return slices.Delete(args, from, to)
	case 1:
		return slices.Insert(args, from, wrong...)
	case 2:
		return slices.Replace(args, from-1, from, strings.ToLower(args[from-1]))
	default:
		return slices.Replace(args, from, to, wrong...)
	}
}

const inVersion3 = "redis.setresp(3) return redis.call(unpack(ARGV))"

var wrappers = []string{
	"return redis.call(unpack(ARGV))",
	"return redis.pcall(unpack(ARGV))",
	inVersion3,
}

// inScript returns a script that calls a command. Most of these scripts declare their keys.
func (g *generator) inScript(r request) request {
	var keys []string
	if row, _ := command.Find(r.args); row != nil && !g.oneIn(4) {
		keys = row.Keys(r.args)
	}
	name := pick(g.random, []string{"EVAL", "EVAL", "EVAL", "EVAL_RO"})
	r.args = slices.Concat([]string{name, pick(g.random, wrappers), strconv.Itoa(len(keys))}, keys, r.args)
	return r
}

func (g *generator) transaction() (requests []request) {
	if g.oneIn(2) {
		requests = append(requests, g.draw("watch"))
		for range g.random.IntN(4) {
			requests = append(requests, g.step()...)
		}
	}
	requests = append(requests, newRequest("MULTI"))
	for range g.random.IntN(5) {
		requests = append(requests, g.step()...)
	}
	if g.oneIn(20) {
		requests = append(requests, pick(g.random, []request{newRequest("MULTI"), g.draw("watch"), newRequest("UNWATCH")}))
	}
	if g.oneIn(10) {
		return append(requests, newRequest("DISCARD"))
	}
	return append(requests, newRequest("EXEC"))
}
