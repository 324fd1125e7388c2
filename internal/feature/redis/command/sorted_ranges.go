package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// A rangeKind says whether the bounds of a sorted set range are ranks, scores or names.
type rangeKind uint8

const (
	byOption rangeKind = iota // an option of the command decides, and the default is byRank
	byRank
	byScore
	byName
)

// A rankRange resolves a parsed range against a sorted set, and returns the ranks [from, to) of the
// members in the range.
type rankRange func(value.SortedSet) (from, to int)

// A rangeBound resolves a range's min or max against a sorted set. It returns the rank of the first
// member after that boundary.
type rangeBound func(value.SortedSet) int

// rankRange parses the range in arguments i and i+1. If start == back, the client gave the range in
// reverse order.
func (c *call) rankRange(i int, by rangeKind, start collectionEnd) rankRange {
	if by == byRank {
		first, last := c.integer(i), c.integer(i+1)
		return func(sorted value.SortedSet) (int, int) {
			from, to := span(first, last, sorted.Len())
			if start == back {
				return sorted.Len() - to, sorted.Len() - from
			}
			return from, to
		}
	}
	read := c.scoreBound
	if by == byName {
		read = c.nameBound
	}
	lowest, highest := c.args[i], c.args[i+1]
	if start == back {
		lowest, highest = highest, lowest
	}
	lower, upper := read(lowest, front), read(highest, back)
	return func(sorted value.SortedSet) (int, int) {
		from := lower(sorted)
		return from, max(from, upper(sorted))
	}
}

// isAfter reports whether a range's bound cuts the sorted set just before the members that equal the
// bound. That is so for an inclusive minimum (score >= 5) and an exclusive maximum (score < 5).
func isAfter(side collectionEnd, exclusive bool) bool { return exclusive == (side == back) }

func (c *call) scoreBound(text string, side collectionEnd) rangeBound {
	text, exclusive := strings.CutPrefix(text, "(")
	score, _, ok := parseRounded(strings.TrimLeft(cmp.Or(text, "0"), " \t\r\n\v\f"))
	c.require(ok, "ERR min or max is not a float")
	return func(sorted value.SortedSet) int {
		if isAfter(side, exclusive) {
			return sorted.Rank(value.ScoredMember{Score: score})
		}
		return sorted.RankAbove(score)
	}
}

func (c *call) nameBound(text string, side collectionEnd) rangeBound {
	isName := strings.HasPrefix(text, "(") || strings.HasPrefix(text, "[")
	c.require(isName || text == "-" || text == "+", "ERR min or max not valid string range item")
	return func(sorted value.SortedSet) int {
		switch {
		case text == "-":
			return 0
		case !isName:
			return sorted.Len()
		case isAfter(side, text[0] == '('):
			return sorted.RankOfName(text[1:])
		}
		return sorted.RankOfName(text[1:] + "\x00")
	}
}

// A rangeQuery holds the options of ZRANGE and its relatives.
type rangeQuery struct {
	by            rangeKind
	start         collectionEnd
	withScores    bool
	offset, limit int64 // a negative limit means no limit
}

// rangeQuery reads the options from argument i on.
func (c *call) rangeQuery(i int, by rangeKind, start collectionEnd) rangeQuery {
	q := rangeQuery{by: by, start: start, limit: -1}
	for ; c.has(i); i++ {
		switch word := c.word(i); {
		case word == "withscores" && !c.row.Is(Write):
			q.withScores = true
		case word == "limit" && c.has(i+2):
			q.offset = c.integer(i + 1)
			q.limit = c.integer(i + 2)
			i += 2
		case word == "rev" && by == byOption && q.start == front:
			q.start = back
		case word == "byscore" && q.by == byOption:
			q.by = byScore
		case word == "bylex" && q.by == byOption:
			q.by = byName
		default:
			c.fail(ErrSyntax)
		}
	}
	q.by = cmp.Or(q.by, byRank)
	if q.by == byRank {
		c.require(q.limit == -1, ErrSyntax+", LIMIT is only supported in combination with either BYSCORE or BYLEX")
		q.offset = 0
	}
	c.require(!q.withScores || q.by != byName, ErrSyntax+", WITHSCORES not supported in combination with BYLEX")
	return q
}

// query returns the members selected by q from the sorted set at the key in argument i. Arguments
// i+1 and i+2 hold the range.
func (c *call) query(i int, q rangeQuery) []value.ScoredMember {
	find, sorted := c.rankRange(i+1, q.by, q.start), c.sortedSet(i)
	if q.offset < 0 {
		return nil
	}
	from, to := find(sorted)
	skipped := atMost(q.offset, to-from)
	count := to - from - skipped
	if q.limit >= 0 {
		count = atMost(q.limit, count)
	}
	if q.start == front {
		return slices.Collect(sorted.Between(from+skipped, from+skipped+count))
	}
	members := slices.Collect(sorted.Between(to-skipped-count, to-skipped))
	slices.Reverse(members)
	return members
}

func zrange(by rangeKind, start collectionEnd) commandFunc {
	return func(c *call) resp.Reply {
		q := c.rangeQuery(4, by, start)
		return membersReply(c.query(1, q), q.withScores)
	}
}

func zrangeStore(c *call) resp.Reply {
	return c.overwrite(1, value.SortedSetOf(c.query(2, c.rangeQuery(5, byOption, front))))
}

func zcount(by rangeKind) commandFunc {
	return func(c *call) resp.Reply {
		find := c.rankRange(2, by, front)
		from, to := find(c.sortedSet(1))
		return resp.Integer(to - from)
	}
}

func zremRange(by rangeKind) commandFunc {
	return func(c *call) resp.Reply {
		find, old := c.rankRange(2, by, front), c.sortedSet(1)
		from, to := find(old)
		return c.resize(1, old, old.Cut(from, to, c.mayContinueWith))
	}
}
