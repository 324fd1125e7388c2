package command

import (
	"github.com/ringd/ringd/internal/format/resp"
)

// lcsCellsMax limits the dynamic programming table of the LCS command, which has one two-byte cell
// for each pair of positions in the two strings.
const lcsCellsMax = 16 << 20

// lcs finds the longest common subsequence of two strings.
func lcs(c *call) resp.Reply {
	a, b := c.lcsInput(1), c.lcsInput(2)
	var onlyLength, indexes, withLengths bool
	var shortest int64
	for i := 3; c.has(i); i++ {
		switch word := c.word(i); {
		case word == "len":
			onlyLength = true
		case word == "idx":
			indexes = true
		case word == "withmatchlen":
			withLengths = true
		case word == "minmatchlen" && c.has(i+1):
			i++
			shortest = c.integer(i)
		default:
			c.fail(ErrSyntax)
		}
	}
	c.require(!onlyLength || !indexes, "ERR If you want both the length and indexes, please just use IDX.")
	if c.failed() || len(a)+1 > lcsCellsMax/(len(b)+1) {
		return c.fail(tooLong("ERR String too long for LCS", len(a)+1 > redisBytesMax/4/(len(b)+1)))
	}

	var common string
	var matches []resp.Reply
	for _, run := range lcsMatches(a, b) {
		common = a[run.inA:run.inA+run.length] + common
		if int64(run.length) >= shortest {
			matches = append(matches, run.reply(withLengths))
		}
	}
	switch {
	case indexes:
		return resp.Map(resp.Bulk("matches"), resp.Array(matches...), resp.Bulk("len"), resp.Integer(len(common)))
	case onlyLength:
		return resp.Integer(len(common))
	}
	return resp.Bulk(common)
}

func (c *call) lcsInput(i int) string {
	entry := c.entry(c.key(i))
	text, ok := wholeText(entry.Value)
	c.require(ok || !entry.exists(), "ERR The specified keys must contain string values")
	return string(text)
}

// lcsMatch is a part of a common subsequence that has no gap in either string.
type lcsMatch struct{ inA, inB, length int }

func (r lcsMatch) reply(withLength bool) resp.Reply {
	bounds := func(from int) resp.Reply { return resp.Array(resp.Integer(from), resp.Integer(from+r.length-1)) }
	if withLength {
		return resp.Array(bounds(r.inA), bounds(r.inB), resp.Integer(r.length))
	}
	return resp.Array(bounds(r.inA), bounds(r.inB))
}

// lcsMatches returns the contiguous parts of a longest common subsequence of a and b, from last to
// first.
func lcsMatches(a, b string) []lcsMatch {
	cells := make([]uint16, (len(a)+1)*(len(b)+1))
	longest := func(i, j int) *uint16 { return &cells[i*(len(b)+1)+j] } // length of the LCS of a[:i] and b[:j]
	for i := range len(a) {
		for j := range len(b) {
			if a[i] == b[j] {
				*longest(i+1, j+1) = *longest(i, j) + 1
			} else {
				*longest(i+1, j+1) = max(*longest(i, j+1), *longest(i+1, j))
			}
		}
	}

	var runs []lcsMatch
	for i, j := len(a), len(b); i > 0 && j > 0; {
		length := 0
		for i > 0 && j > 0 && a[i-1] == b[j-1] {
			i--
			j--
			length++
		}
		switch {
		case length > 0:
			runs = append(runs, lcsMatch{i, j, length})
		case *longest(i-1, j) > *longest(i, j-1):
			i--
		default:
			j--
		}
	}
	return runs
}
