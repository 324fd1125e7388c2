package command

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// occurrences searches list from the given end, and returns the indexes at which element occurs. It
// stops after count matches or after examining depth elements. For both limits, 0 means unlimited.
func (c *call) occurrences(list value.List, element string, from collectionEnd, count, depth int64) (positions []int) {
	searched := atMost(cmp.Or(depth, math.MaxInt64), list.Len())
	first := min(from.position(0, list.Len()), list.Len()-searched)
	n := 0
	for found := range list.Skim(first, first+searched, from == back) {
		if !c.mayContinueWith(found) {
			break
		}
		if found == element {
			if positions = append(positions, from.position(n, list.Len())); int64(len(positions)) == count {
				break
			}
		}
		n++
	}
	return positions
}

// directed splits a signed count into a direction and a magnitude. A negative count starts at the
// back.
func directed(n int64) (from collectionEnd, distance int64) { return n < 0, max(n, -n) }

func linsert(c *call) resp.Reply {
	side, list := c.end(2, "before", "after"), c.list(1)
	if list.Len() == 0 {
		return resp.Integer(0)
	}
	pivots := c.occurrences(list, c.args[3], front, 1, 0)
	if len(pivots) == 0 {
		return resp.Integer(-1)
	}
	at := pivots[0]
	if side == back {
		at++
	}
	c.update(1, list.Insert(at, c.args[4]))
	return resp.Integer(list.Len() + 1)
}

func lrem(c *call) resp.Reply {
	from, count := directed(c.integer(2))
	old := c.list(1)
	rest, positions := old, c.occurrences(old, c.args[3], from, count, 0)
	slices.Sort(positions)
	for i := len(positions) - 1; i >= 0 && c.mayContinue(); i-- {
		rest = rest.Remove(positions[i])
	}
	return c.resize(1, old, rest)
}

const errZeroRank Refusal = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
	"or use negative to start from the end of the list"

func lpos(c *call) resp.Reply {
	var rank, count, depth int64 = 1, 1, 0
	from, counted := front, false
	for i := 3; c.has(i); i += 2 {
		switch word := c.word(i); {
		case word == "rank" && c.has(i+1):
			from, rank = directed(c.negatable(i + 1))
			c.require(rank != 0, errZeroRank)
		case word == "count" && c.has(i+1):
			count, counted = c.atLeast(i+1, 0, "ERR COUNT can't be negative"), true
		case word == "maxlen" && c.has(i+1):
			depth = c.atLeast(i+1, 0, "ERR MAXLEN can't be negative")
		default:
			c.fail(ErrSyntax)
		}
	}
	var needed int64 // the number of matches to find, or 0 for all
	if count > 0 && rank-1 <= math.MaxInt64-count {
		needed = max(0, rank-1) + count
	}
	positions := c.occurrences(c.list(1), c.args[2], from, needed, depth)
	positions = positions[atMost(max(0, rank-1), len(positions)):]
	switch {
	case counted:
		return arrayOf(positions[:atMost(cmp.Or(count, math.MaxInt64), len(positions))], resp.Integer[int])
	case len(positions) == 0:
		return resp.Null()
	}
	return resp.Integer(positions[0])
}
