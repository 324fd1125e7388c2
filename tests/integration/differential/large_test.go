package differential

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	// commonNames long names take about 600 kB, for which a key needs pages that name pages.
	commonNames = 1400
	// deepNames long names take about 12 MB, and a further level of pages.
	deepNames = 20 * commonNames
)

// longName returns a name of 20 to 900 bytes. Every third one differs from others only after many bytes.
func longName(i int) string {
	padding := strings.Repeat("x", 20+i*131%880)
	if i%3 == 0 {
		return fmt.Sprintf("%c%s%d", 'a'+i%5, padding, i)
	}
	return fmt.Sprintf("%c%d%s", 'a'+i%5, i, padding)
}

func taggedKey(i int) string { return "{t}" + strconv.Itoa(i) }

// manyOf has the rules for many arguments, with those for name number i.
var manyOf = map[string]func(i int) []string{
	"longs":       func(i int) []string { return []string{longName(i)} },
	"fields":      func(i int) []string { return []string{longName(i), strconv.Itoa(i)} },
	"members":     func(i int) []string { return []string{strconv.Itoa(i * 7 % 100), longName(i)} },
	"tagged":      func(i int) []string { return []string{taggedKey(i)} },
	"assignments": func(i int) []string { return []string{taggedKey(i), longName(i)} },
}

func argumentsOf(rule string, from, to int) (args []string) {
	for i := from; i < to; i++ {
		args = append(args, manyOf[rule](i)...)
	}
	return args
}

// largeGrammar returns grammar.txt with the rules of large.txt.
func (p pair) largeGrammar() grammar {
	p.t.Helper()
	g := readGrammar(p.t, "grammar.txt")
	maps.Copy(g, readGrammar(p.t, "large.txt"))
	for rule := range manyOf {
		for _, bounds := range [][2]int{{0, 12}, {0, 70}, {3, 70}, {60, 85}, {0, 100}, {2, 100}, {6, 100}, {0, 300}, {4, 300}, {5, commonNames}} {
			g[rule] = append(g[rule], argumentsOf(rule, bounds[0], bounds[1]))
		}
	}
	for i := range deepNames {
		g["anyLong"], g["anyTagged"] = append(g["anyLong"], []string{longName(i)}), append(g["anyTagged"], []string{taggedKey(i)})
	}
	g["long"], g["oneTagged"] = g["anyLong"][:100], g["anyTagged"][:100]
	for _, count := range []int{5, 60, 80, 80, 200, 200, 2500} { // the last is too long for a string in one piece
		g["longText"] = append(g["longText"], []string{strings.Join(argumentsOf("longs", 0, count), "")})
	}
	return g
}

// compareLarge compares about count commands on keys that gain and lose their pages.
func (p pair) compareLarge(random *rand.Rand, count int) {
	p.t.Helper()
	const between = 5 * pipelineLength // comparisons of all data
	g := generator{grammar: p.largeGrammar(), random: random, redis: p.redis, member: true, large: true}
	for p.send(reset); count > 0 && !p.t.Failed(); count -= between {
		p.compareRandom(g, min(count, between))
		p.compareExpiry(g)
		p.compareData()
	}
}

// compareDeep compares commands on keys whose trees have three levels.
func (p pair) compareDeep(random *rand.Rand, count int) {
	p.t.Helper()
	const namesAtOnce = 200
	p.send(reset)
	for from := 0; from < deepNames; from += namesAtOnce {
		for line, rule := range map[string]string{"RPUSH l1": "longs", "SADD e1": "longs", "HSET h1": "fields", "ZADD z1": "members", "MSET": "assignments"} {
			p.compare(newRequest(append(strings.Fields(line), argumentsOf(rule, from, from+namesAtOnce)...)...))
		}
	}
	g := p.largeGrammar()
	for ; count > 0 && !p.t.Failed(); count-- {
		p.compare(newRequest(g.expand(random, "touch")...))
	}
	p.compare(newRequest("RENAME", "z1", "z2"), newRequest("COPY", "l1", "{t}l"))
	p.compareData()
}

// compareExpiry lets some keys of the large tag expire, and another key.
func (p pair) compareExpiry(g generator) {
	p.t.Helper()
	p.compare(newRequest("SELECT", "0"), newRequest("SET", "{t}last", "1"))
	other := pick(g.random, []string{"s1", "h1", "e1", "l1", "z1"})
	keys := append(argumentsOf("tagged", 0, g.random.IntN(100)), other, pick(g.random, []string{"{t}s", "{t}h", "{t}l"}), "{t}last")
	var requests []request
	for _, key := range keys {
		requests = append(requests, newRequest("PEXPIRE", key, "1"))
	}
	p.compare(requests...)
	// Redis counts an expired key until a command looks at it. At ringd, the others of the tag are left to later commands.
	for s, watched := range map[server][]string{p.redis.Conn: keys, p.ringd: {other, "{t}last"}} {
		wait.Until(p.t, "the keys have expired", func() bool {
			reply := s.Pipeline([][]string{append([]string{"EXISTS"}, watched...)})[0]
			return !reply.IsError() && reply.Integer == 0
		})
	}
}
