package command

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/pageorder"
	"github.com/ringd/ringd/internal/format/resp"
)

// ScanArgs holds the parsed arguments of SCAN. With only Pattern set, it also serves other commands
// as a glob matcher.
type ScanArgs struct {
	Cursor  uint64
	Count   int    // the client's hint of how many keys to examine
	Pattern string // "*" unless MATCH was given
	Type    string // in lower case

	typed  bool // TYPE was given
	budget glob.Budget
}

// ParseScan reads a SCAN that [Find] has accepted. An error is a [Refusal].
func ParseScan(args []string) (ScanArgs, error) {
	c := call{args: args}
	cursor := c.cursor(1)
	scan := c.scanOptions(2, true)
	scan.Cursor = cursor
	return scan, c.err
}

// Accepts reports whether a key passes the scan's filters.
func (s *ScanArgs) Accepts(name string, t value.Type) bool {
	return (!s.typed || s.Type == t.String()) && s.Matches(name)
}

// Matches reports whether name matches s.Pattern. Matching gives up if it takes too long, so the
// caller must check Err before it relies on the results.
func (s *ScanArgs) Matches(name string) bool {
	return s.Pattern == "*" || s.budget.Match(s.Pattern, name)
}

// Err returns ErrPattern if the matches have taken too long.
func (s *ScanArgs) Err() error {
	if s.budget.IsSpent() {
		return ErrPattern
	}
	return nil
}

// cursor parses argument i as a scan cursor. Like C's strtoul, it accepts a sign and the empty
// string.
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

func (c *call) scanOptions(i int, ofKeys bool) ScanArgs {
	scan := ScanArgs{Count: 10, Pattern: "*"}
	for ; c.has(i + 1); i += 2 {
		switch word := c.word(i); {
		case word == "count":
			count := c.integer(i + 1)
			c.require(count > 0, ErrSyntax)
			scan.Count = atMost(count, math.MaxInt32)
		case word == "match":
			scan.Pattern = c.args[i+1]
		case word == "type" && ofKeys:
			scan.Type = c.word(i + 1)
			scan.typed = true
		default:
			c.fail(ErrSyntax)
		}
	}
	c.require(!c.has(i), ErrSyntax)
	return scan
}

// scanCollection implements HSCAN, SSCAN and ZSCAN. The cursor is the hash of the next element's
// name. As in Redis, a small collection (one not split into pages) is returned in a single reply.
func scanCollection[V value.Value](elements func(V, uint32) iter.Seq[[]string]) commandFunc {
	return func(c *call) resp.Reply {
		cursor, next := c.cursor(2), uint32(0)
		var page []string
		if collection, found := load[V](c, 1); found {
			scan := c.scanOptions(3, false)
			isPaged := value.IsPaged(collection)
			last := uint32(0)
			left, bytes := scan.Count, 0
			for element := range elements(collection, uint32(min(cursor, math.MaxUint32))) {
				hash := pageorder.HashOf(element[0])
				if isPaged && hash != last && (left <= 0 || bytes > scanBytesMax) {
					next = hash
					break
				}
				last = hash
				left--
				bytes += resp.ReplyOverhead + len(element[0]) + len(element[len(element)-1])
				if scan.Matches(element[0]) {
					page = append(page, element...)
				}
			}
			c.fail(scan.Err())
		}
		return resp.Array(resp.Bulk(strconv.FormatUint(uint64(next), 10)), resp.Bulks(page))
	}
}

// scanBytesMax is the size at which a reply to HSCAN, SSCAN or ZSCAN ends, regardless of COUNT.
const scanBytesMax = 4 << 20

// texts converts each element to the strings that represent it in a scan reply.
func texts[T any](elements iter.Seq[T], of func(T) []string) iter.Seq[[]string] {
	return func(yield func([]string) bool) { elements(func(e T) bool { return yield(of(e)) }) }
}

func hashElements(hash value.Hash, from uint32) iter.Seq[[]string] {
	fields := hash.From(from)
	if !value.IsPaged(hash) {
		fields = slices.Values(hash.Fields())
	}
	return texts(fields, func(f value.HashField) []string { return []string{f.Name, f.Value} })
}

func setElements(set value.Set, from uint32) iter.Seq[[]string] {
	if !value.IsPaged(set) {
		return slices.Chunk(listed(set), 1)
	}
	return texts(set.From(from), func(member string) []string { return []string{member} })
}

func sortedSetElements(sorted value.SortedSet, from uint32) iter.Seq[[]string] {
	members := sorted.From(from)
	if !value.IsPaged(sorted) {
		members = sorted.All()
	}
	return texts(members, func(m value.ScoredMember) []string { return []string{m.Name, resp.FormatDouble(m.Score)} })
}
