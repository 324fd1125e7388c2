package differential

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// This file has all that the comparison leaves out or tolerates.

func (r request) is(names string) bool { return slices.Contains(strings.Fields(names), r.subject) }

func (r request) hasOption(option string) bool {
	return slices.ContainsFunc(r.args, func(arg string) bool { return strings.EqualFold(arg, option) })
}

// hasNumber reports whether argument i is an integer between two bounds.
func (r request) hasNumber(i int, lowest, highest int64) bool {
	if i >= len(r.args) {
		return false
	}
	n, ok := resp.ParseInteger(r.args[i])
	return ok && lowest <= n && n <= highest
}

// hasDuration reports whether the request may let a key expire after at most that many seconds or milliseconds.
func (r request) hasDuration(highest int64) bool {
	for i, arg := range r.args {
		if (strings.EqualFold(arg, "EX") || strings.EqualFold(arg, "PX")) && r.hasNumber(i+1, 1, highest) {
			return true
		}
	}
	return r.is("expire pexpire setex psetex") && r.hasNumber(2, 1, highest)
}

// setsLowestInteger reports whether a BITFIELD has a SET with about the lowest integer.
func (r request) setsLowestInteger() bool {
	for i, arg := range r.args {
		if strings.EqualFold(arg, "SET") && r.hasNumber(i+3, math.MinInt64, math.MinInt64/2) {
			return true
		}
	}
	return false
}

// isComparable reports whether both servers have to answer a request alike.
func (redis reference) isComparable(r request) bool {
	switch {
	case r.hasDuration(1_000_000): // the key might expire at one server before the other is asked
	case r.is("setrange") && r.hasNumber(2, 1<<20, math.MaxInt64): // the refusal names ringd's setting
	case r.is("bitfield") && r.hasOption("SAT") && r.setsLowestInteger(): // Redis' check overflows, and takes it for too high
	case r.dependsOnIdleTime():
	case r.is("srandmember hrandfield zrandmember") && r.hasNumber(2, -math.MaxInt64, -1<<18): // Redis would never finish
	case r.is("sscan hscan zscan scan") && !r.asksForAll(): // cursors and pages are each server's own
	case r.is("eval eval_ro") && len(r.args) > 1 && !strings.HasPrefix(r.args[1], "return"): // syntax errors are worded differently
	case r.is("script") && r.hasOption("LOAD") && len(r.args) == 3 && !strings.HasPrefix(r.args[2], "return"):
	default:
		return !redis.is70 || !changedIn72(r)
	}
	return false
}

// isComparableIfLarge is false for LCS, which takes too long, and for the scans of collections, which compareData follows to the end.
// An approximate trim needs a LIMIT, because the default of Redis is 100 nodes, and a node has one entry here.
func isComparableIfLarge(r request) bool {
	return !r.is("lcs hscan sscan zscan") && (!r.hasOption("~") || r.hasOption("LIMIT"))
}

// asksForAll reports whether a scan starts at the beginning, and has a count that is above the size of any collection.
func (r request) asksForAll() bool {
	for _, arg := range r.args {
		if n, err := strconv.ParseFloat(arg, 64); err == nil && n != 0 && n != 1000 {
			return false
		}
	}
	return !r.is("sscan") || r.hasOption("COUNT") // Redis pages no other small collection
}

// changedIn72 reports whether Redis 7.0 answers a request differently from 7.2.
func changedIn72(r request) bool {
	return r.is("zrank zrevrank") && len(r.args) > 3 || // WITHSCORE is new
		r.hasHugeTimeout() ||
		r.is("lpos") && r.hasOption("RANK") && r.hasOption("-9223372036854775808") // 7.0 accepts this rank
}

// settle returns the requests that go around one whose effect depends on the server.
func settle(r request) (before, after []request) {
	if len(r.args) < 2 {
		return nil, nil
	}
	switch key := r.args[1]; {
	case r.is(blockingPops): // it might wait for ever
		return feed(r), nil
	case r.is("spop"): // each server has removed other members
		return nil, []request{newRequest("SCARD", key), newRequest("DEL", key)}
	case r.hasDuration(math.MaxInt64): // each server has read its own clock
		return nil, []request{newRequest("PTTL", key), newRequest("PEXPIREAT", key, "4100000000000", "XX")}
	case r.hasOption("EXAT") || r.hasOption("PXAT"): // Redis counts an expired key until a command looks at it
		return nil, []request{newRequest("PEXPIRETIME", key)}
	case strings.Contains(r.subject, "lex") || r.hasOption("BYLEX"): // undefined for random scores: see compareRangesOfNames
		if r.is("zrangestore") && len(r.args) > 2 {
			key = r.args[2]
		}
		return []request{newRequest("ZUNIONSTORE", key, "1", key, "WEIGHTS", "0")}, nil
	}
	return nil, nil
}

// longWord matches a word of which an error of ringd quotes only the beginning.
var longWord = regexp.MustCompile(`(\w{128})\w+`)

// agrees reports whether ringd's reply to a request is as good as that of Redis.
func (redis reference) agrees(r request, got, want resp.Reply) bool {
	switch {
	case got.Kind != want.Kind:
		return false
	case redis.is70 && strings.HasPrefix(want.Text, "ERR Unbalanced"): // 7.2 names the command
		return strings.HasPrefix(got.Text, "ERR Unbalanced")
	case redis.is70 && strings.HasPrefix(want.Text, "ERR Elements are too large"): // its XADD says so if no sequence is left
		return strings.Contains(got.Text, "equal or smaller")
	case want.IsError():
		want.Text = longWord.ReplaceAllString(want.Text, "$1")
	case want.Kind == resp.KindStatus:
	case r.is("ttl pttl") && want.Integer > 0: // the servers are asked one after the other
		return math.Abs(float64(got.Integer-want.Integer)) < map[string]float64{"ttl": 120, "pttl": 120_000}[r.subject]
	case r.is("spop srandmember hrandfield zrandmember randomkey time"): // only the form is given
		return equal(got, want, func(_, _ string) bool { return true })
	case r.is("memory"): // each server has its own format
		return got.Integer > 0 == (want.Integer > 0)
	case r.is("xpending"):
		got, want = withRoughAges(got, false), withRoughAges(want, false)
	case r.is("xinfo xread xreadgroup"):
		if got, want = redis.comparableInfo(got), redis.comparableInfo(want); slices.Contains(r.args, inVersion3) {
			got, want = sorted(got, 2), sorted(want, 2)
		}
	case r.is("scan"): // compareData follows the cursors to the end
		return len(got.Elements) == len(want.Elements)
	case r.is("smembers sunion sinter sdiff sscan keys"):
		got, want = sorted(got, 1), sorted(want, 1)
	case r.is("hgetall lcs") && slices.Contains(r.args, inVersion3): // the map went through a table of Lua
		got, want = sorted(got, 2), sorted(want, 2)
	case strings.HasPrefix(r.subject, "z"), strings.HasPrefix(r.subject, "bz"):
		return equal(got, want, redis.sameScore)
	}
	return equal(got, want, func(a, b string) bool { return a == b })
}

// sameScore compares texts that may be scores. They have to be the same number. Redis 7.0 prints 17 digits, 7.2 now and
// then a digit more than needed, and both keep the sign of a zero in some of their encodings.
func (redis reference) sameScore(got, want string) bool {
	a, errA := strconv.ParseFloat(got, 64)
	b, errB := strconv.ParseFloat(want, 64)
	return got == want || errA == nil && errB == nil && a == b && (redis.is70 || a == 0 || len(want) > 16)
}

func equal(a, b resp.Reply, sameText func(a, b string) bool) bool {
	return a.Kind == b.Kind && a.Integer == b.Integer && sameText(a.Text, b.Text) &&
		sameText(resp.FormatDouble(a.Double), resp.FormatDouble(b.Double)) &&
		slices.EqualFunc(a.Elements, b.Elements, func(a, b resp.Reply) bool { return equal(a, b, sameText) })
}

// sorted orders the elements of a reply in runs of a width, at all levels.
func sorted(r resp.Reply, width int) resp.Reply {
	runs := slices.SortedFunc(slices.Chunk(r.Elements, width), func(a, b []resp.Reply) int { return strings.Compare(a[0].Text, b[0].Text) })
	r.Elements = slices.Concat(runs...)
	for i, element := range r.Elements {
		r.Elements[i] = sorted(element, width)
	}
	return r
}
