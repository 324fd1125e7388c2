package command

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/value"
)

// A Scan is the arguments of SCAN, or the pattern of another command.
type Scan struct {
	Cursor  uint64
	Count   int    // how many keys the client would like to be looked at
	Pattern string // "*" unless MATCH was given
	Type    string // in lower case

	typed  bool // TYPE was given
	budget glob.Budget
}

// ParseScan reads a SCAN that [Find] has accepted. An error is a [Refusal].
func ParseScan(args []string) (Scan, error) {
	c := call{args: args}
	cursor := c.cursor(1)
	scan := c.scanOptions(2, true)
	scan.Cursor = cursor
	return scan, c.err
}

// Accepts reports whether a key passes the scan's filters.
func (s *Scan) Accepts(name string, t value.Type) bool {
	return (!s.typed || s.Type == t.String()) && s.Matches(name)
}

// Matches reports whether a name fits the pattern. The results count only if Err returns nil afterwards.
func (s *Scan) Matches(name string) bool { return s.Pattern == "*" || s.budget.Match(s.Pattern, name) }

// Err returns ErrPattern if the matches have taken too long.
func (s *Scan) Err() error {
	if s.budget.IsSpent() {
		return ErrPattern
	}
	return nil
}

// cursor reads argument i as C's strtoul does, which allows a sign and the empty text.
func (c *call) cursor(i int) uint64 {
	digits, negative := strings.CutPrefix(cmp.Or(c.args[i], "0"), "-")
	if !negative {
		digits = strings.TrimPrefix(digits, "+")
	}
	cursor, err := strconv.ParseUint(digits, 10, 64)
	c.require(err == nil, "ERR invalid cursor")
	if negative {
		return -cursor
	}
	return cursor
}

func (c *call) scanOptions(i int, ofKeys bool) Scan {
	scan := Scan{Count: 10, Pattern: "*"}
	for ; c.has(i + 1); i += 2 {
		switch word := c.word(i); {
		case word == "count":
			count := c.integer(i + 1)
			c.require(count > 0, ErrSyntax)
			scan.Count = atMost(count, math.MaxInt32)
		case word == "match":
			scan.Pattern = c.args[i+1]
		case word == "type" && ofKeys:
			scan.Type, scan.typed = c.word(i+1), true
		default:
			c.fail(ErrSyntax)
		}
	}
	c.require(!c.has(i), ErrSyntax)
	return scan
}

// scanCollection is HSCAN, SSCAN and ZSCAN. It returns all elements in one page, as Redis does for small collections:
// a collection is stored as a whole, so every further page would read all of it again.
func scanCollection[V value.Value](elements func(V) [][]string) function {
	return func(c *call) resp.Reply {
		c.cursor(2)
		var page []string
		if collection, found := load[V](c, 1); found {
			scan := c.scanOptions(3, false)
			for _, element := range elements(collection) {
				if scan.Matches(element[0]) {
					page = append(page, element...)
				}
			}
			c.fail(scan.Err())
		}
		return resp.Array(resp.Bulk("0"), resp.Bulks(page))
	}
}

func hashElements(hash value.Hash) (elements [][]string) {
	for _, field := range hash.Fields() {
		elements = append(elements, []string{field.Name, field.Value})
	}
	return elements
}

func setElements(members value.Set) [][]string {
	return slices.Collect(slices.Chunk(listed(members), 1))
}

func sortedSetElements(sorted value.SortedSet) (elements [][]string) {
	for member := range sorted.All() {
		elements = append(elements, []string{member.Name, resp.FormatDouble(member.Score)})
	}
	return elements
}
