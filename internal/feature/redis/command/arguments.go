package command

import (
	"math"

	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
)

// word returns argument i in lower case, or "" if there is none.
func (c *call) word(i int) string {
	if i >= len(c.args) {
		return ""
	}
	return lower(c.args[i])
}

// lower lowercases ASCII letters only. strings.ToLower would also turn the Kelvin sign into "k".
func lower(word string) string { return string(appendLower(make([]byte, 0, nameBytesMax), word)) }

func appendLower(buf []byte, word string) []byte {
	for _, b := range []byte(word) {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		buf = append(buf, b)
	}
	return buf
}

// has reports whether there is an argument i.
func (c *call) has(i int) bool { return i < len(c.args) }

// integer returns argument i as an integer.
func (c *call) integer(i int) int64 { return c.atLeast(i, math.MinInt64, ErrNotInteger) }

// atLeast parses argument i as an integer. It fails the call with the given refusal if the argument
// is not an integer or is less than lowest.
func (c *call) atLeast(i int, lowest int64, otherwise Refusal) int64 {
	n, ok := resp.ParseInteger(c.args[i])
	c.require(ok && n >= lowest, otherwise)
	return max(n, lowest)
}

// within parses argument i as an integer, and fails the call unless it is in [lowest, highest].
func (c *call) within(i int, lowest, highest int64) int64 {
	n := c.integer(i)
	if n < lowest || n > highest {
		c.fail(refusalf("ERR value is out of range, value must between %d and %d", lowest, highest))
		return 0
	}
	return n
}

// negatable returns argument i as an integer that can be negated without overflow.
func (c *call) negatable(i int) int64 { return c.within(i, -math.MaxInt64, math.MaxInt64) }

// database returns argument i as the number of a database.
func (c *call) database(i int) int {
	db := c.within(i, math.MinInt32, math.MaxInt32)
	if db < 0 || db >= redisdb.Count {
		c.fail(ErrDatabase)
		return c.DB
	}
	return int(db)
}

// double returns argument i as a floating-point number.
func (c *call) double(i int, otherwise Refusal) float64 {
	f, ok := parseDouble(c.args[i])
	c.require(ok, otherwise)
	return f
}

// collectionEnd is one of the two ends of a list or a sorted set.
type collectionEnd bool

const (
	front collectionEnd = false // the left, or the lowest score
	back  collectionEnd = true
)

// end parses argument i, which must be frontName or backName, such as "left" or "right".
func (c *call) end(i int, frontName, backName string) collectionEnd {
	word := c.word(i)
	c.require(word == frontName || word == backName, ErrSyntax)
	return word == backName
}

// position returns the index of the element n places from end e, in a collection of the given
// length.
func (e collectionEnd) position(n, length int) int {
	if e == back {
		return length - 1 - n
	}
	return n
}

// span converts the inclusive indexes first and last into slice bounds [from, to) for a collection
// of the given length. As in Redis, a negative index counts from the end.
func span(first, last int64, length int) (from, to int) {
	if first < 0 {
		first = max(0, first+int64(length))
	}
	if last < 0 {
		last += int64(length)
	}
	if last = min(last, int64(length-1)); first > last {
		return 0, 0
	}
	return int(first), int(last) + 1
}

// atMost returns the smaller of a count that a client asked for, and a length.
func atMost(count int64, length int) int { return int(min(count, int64(length))) }

// multiPop reads the arguments of LMPOP and ZMPOP. The keys begin at argument 2.
func (c *call) multiPop(frontName, backName string) (keys int, from collectionEnd, count int64) {
	keys = atMost(c.atLeast(1, 1, errNoKeyCount), len(c.args)-2)
	from, count = c.end(2+keys, frontName, backName), 1
	next := 3 + keys
	if c.word(next) == "count" && c.has(next+1) {
		count = c.atLeast(next+1, 1, "ERR count should be greater than 0")
		next += 2
	}
	c.require(!c.has(next), ErrSyntax)
	return keys, from, count
}
