package sandbox

import (
	"cmp"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/ringd/ringd/internal/feature/redis/script/pattern"
)

// A matchIterator finds successive matches of a pattern (argument 2) in a string (argument 1).
type matchIterator struct {
	pattern.Matcher
	anchored bool
	next     int // where the next match may begin
	from, to int // bounds of the most recent match
}

func (c Call) newMatchIterator(start int) *matchIterator {
	s := &matchIterator{Matcher: pattern.Matcher{Subject: c.text(1), Check: c.Context().Err}}
	s.Pattern, s.anchored = strings.CutPrefix(c.text(2), "^")
	s.next = max(0, min(absolute(start, s.Subject)-1, len(s.Subject)))
	return s
}

// advance goes to the next match, and reports whether there is one.
func (s *matchIterator) advance(c Call) bool {
	for s.next <= len(s.Subject) {
		var err error
		s.from = s.next
		s.to, err = s.At(s.from)
		if err != nil {
			c.failf("%v", err)
		}
		s.next = max(s.to, s.from+1)
		if s.anchored {
			s.next = math.MaxInt
		}
		if s.to != pattern.NoMatch {
			return true
		}
	}
	return false
}

func (s *matchIterator) matched() string { return s.Subject[s.from:s.to] }

// results returns the captures, or the whole match if the pattern has none.
func (s *matchIterator) results(c Call) (results []lua.LValue) {
	if len(s.Captures) == 0 {
		return []lua.LValue{c.part(s.Subject, s.matched())}
	}
	for _, capture := range s.Captures {
		if capture.IsPosition {
			results = append(results, lua.LNumber(capture.From+1))
		} else {
			results = append(results, c.part(s.Subject, s.Subject[capture.From:capture.To]))
		}
	}
	return results
}

func find(c Call) int {
	s := c.newMatchIterator(c.integerOr(3, 1))
	if wanted := c.text(2); c.ToBool(4) || !strings.ContainsAny(wanted, "^$*+?.([%-") {
		if i := strings.Index(s.Subject[s.next:], wanted); i >= 0 {
			return c.Return(lua.LNumber(s.next+i+1), lua.LNumber(s.next+i+len(wanted)))
		}
	} else if s.advance(c) {
		return c.Return(lua.LNumber(s.from+1), lua.LNumber(s.to)) + c.Return(s.results(c)[:len(s.Captures)]...)
	}
	return c.Return(lua.LNil)
}

func matchFirst(c Call) int {
	if s := c.newMatchIterator(c.integerOr(3, 1)); s.advance(c) {
		return c.Return(s.results(c)...)
	}
	return c.Return(lua.LNil)
}

func matchAll(c Call) int {
	c.Allocate(TableBytes)
	s := c.newMatchIterator(1)
	s.Pattern, s.anchored = c.text(2), false // in gmatch, ^ is a literal and not an anchor
	return c.Return(c.machine.newFunction(c.name, func(c Call) int {
		if !s.advance(c) {
			return 0
		}
		return c.Return(s.results(c)...)
	}, c.Get(1), c.Get(2)))
}

func substitute(c Call) int {
	s, limit := c.newMatchIterator(1), c.integerOr(4, math.MaxInt)
	template, isText := ToText(c.Get(3))
	c.require(isText || c.Get(3).Type() == lua.LTTable || c.Get(3).Type() == lua.LTFunction, 3,
		"string/function/table expected")
	out := meteredBuilder{call: c}
	count, copied := 0, 0
	for ; count < limit && s.advance(c); count, copied = count+1, s.to {
		out.add(s.Subject[copied:s.from])
		if isText {
			s.expand(&out, template)
		} else {
			out.add(s.lookUp(c, c.Get(3)))
		}
	}
	out.add(s.Subject[copied:])
	return c.Return(out.result(), lua.LNumber(count))
}

// expand writes a gsub replacement template to the builder, substituting the current match for %0
// and its captures for %1 to %9.
func (s *matchIterator) expand(out *meteredBuilder, template string) {
	for {
		plain, rest, escaped := strings.Cut(template, "%")
		out.add(plain)
		if !escaped {
			return
		}
		rest = cmp.Or(rest, "\x00")
		switch index := int(rest[0]) - '1'; {
		case rest[0] < '0' || rest[0] > '9':
			out.add(rest[:1])
		case rest[0] == '0':
			out.add(s.matched())
		case index < max(1, len(s.Captures)):
			out.add(describe(s.results(out.call)[index]))
		default:
			out.call.failf("invalid capture index")
		}
		template = rest[1:]
	}
}

// lookUp returns gsub's replacement for the current match, by indexing source if it is a table, or
// calling it if it is a function.
func (s *matchIterator) lookUp(c Call, source lua.LValue) string {
	var replacement lua.LValue
	if source.Type() == lua.LTTable {
		replacement = c.index(source, s.results(c)[0])
	} else {
		replacement = c.invoke(source, s.results(c)...)
	}
	if lua.LVIsFalse(replacement) {
		return s.matched()
	}
	text, ok := ToText(replacement)
	if !ok {
		c.failf("invalid replacement value (a %s)", replacement.Type())
	}
	return text
}
