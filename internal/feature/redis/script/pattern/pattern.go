// Package pattern matches the patterns of Lua 5.1. A match can take exponential time, so the caller can interrupt it.
package pattern

import (
	"errors"
	"math"
	"slices"
	"strings"
)

const (
	// capturesMax is the maximum number of captures in a pattern, as in standard Lua.
	capturesMax = 32
	// depthMax limits the matcher's recursion depth. Each repetition and each parenthesis in a pattern
	// adds one level.
	depthMax = 200
	// stepsPerCheck is the work between two calls of Matcher.Check: well below a millisecond.
	stepsPerCheck = 1 << 14
)

// A Capture is the part of the subject that a pair of parentheses matched.
type Capture struct {
	From, To int
	// IsPosition is set for an empty capture, "()", whose value is the position From.
	IsPosition bool

	open bool
}

// A Matcher matches a Lua pattern against a subject string. The caller must strip and handle a
// leading ^ anchor.
type Matcher struct {
	Subject, Pattern string
	// Check is called now and then. If it returns an error, the match ends with that error.
	Check func() error
	// Captures holds the captures of the most recent match.
	Captures []Capture

	steps, depth int
	err          error
}

// NoMatch is the end position returned for a failed match.
const NoMatch = -1

// At matches the pattern at the given offset in m.Subject. It returns the offset at which the match
// ends, or NoMatch.
func (m *Matcher) At(from int) (end int, err error) {
	m.Captures = m.Captures[:0]
	end = m.match(from, m.Pattern)
	if end != NoMatch && slices.ContainsFunc(m.Captures, func(c Capture) bool { return c.open }) {
		m.fail("unfinished capture")
	}
	return end, m.err
}

func (m *Matcher) fail(text string) int {
	if m.err == nil {
		m.err = errors.New(text)
	}
	return NoMatch
}

// spend counts work, and reports whether the match may continue.
func (m *Matcher) spend(steps int) bool {
	m.steps += steps
	if m.steps >= stepsPerCheck && m.err == nil {
		m.steps = 0
		m.err = m.Check()
	}
	return m.err == nil
}

// match matches the remaining pattern at the given offset in m.Subject. It returns the offset at
// which the match ends, or NoMatch.
func (m *Matcher) match(at int, rest string) int {
	if m.depth >= depthMax {
		return m.fail("pattern too complex")
	}
	m.depth++
	for m.spend(1) && at != NoMatch && rest != "" {
		at, rest = m.step(at, rest)
	}
	m.depth--
	return at
}

// step matches the next pattern item, and returns the new subject offset and the remaining pattern.
// For an item that may need backtracking, it matches the whole remaining pattern.
func (m *Matcher) step(at int, rest string) (int, string) {
	switch {
	case strings.HasPrefix(rest, "()"):
		return m.open(Capture{From: at, To: at, IsPosition: true}, rest[2:]), ""
	case rest[0] == '(':
		return m.open(Capture{From: at, open: true}, rest[1:]), ""
	case rest[0] == ')':
		return m.close(at, rest[1:]), ""
	case rest == "$":
		return endIf(at == len(m.Subject), at), ""
	case strings.HasPrefix(rest, "%b"):
		return m.balanced(at, rest[2:])
	case strings.HasPrefix(rest, "%f"):
		return m.frontier(at, rest[2:])
	case len(rest) > 1 && rest[0] == '%' && isDigit(rest[1]):
		return m.repeated(at, int(rest[1])-'1'), rest[2:]
	}
	item, rest := m.cutClass(rest)
	switch suffix := rest[:min(1, len(rest))]; suffix {
	case "?":
		return m.longest(at, item, 0, 1, rest[1:]), ""
	case "*":
		return m.longest(at, item, 0, math.MaxInt, rest[1:]), ""
	case "+":
		return m.longest(at, item, 1, math.MaxInt, rest[1:]), ""
	case "-":
		return m.shortest(at, item, rest[1:]), ""
	}
	return endIf(m.fits(at, item), at+1), rest
}

func endIf(matched bool, end int) int {
	if matched {
		return end
	}
	return NoMatch
}

func (m *Matcher) fits(at int, item charClass) bool {
	return m.spend(len(item)) && at < len(m.Subject) && item.has(m.Subject[at])
}

func (m *Matcher) longest(at int, item charClass, least, most int, rest string) int {
	count := 0
	for count < most && m.fits(at+count, item) {
		count++
	}
	for ; count >= least && m.err == nil; count-- {
		if end := m.match(at+count, rest); end != NoMatch {
			return end
		}
	}
	return NoMatch
}

func (m *Matcher) shortest(at int, item charClass, rest string) int {
	for ; ; at++ {
		if end := m.match(at, rest); end != NoMatch || !m.fits(at, item) {
			return end
		}
	}
}

func (m *Matcher) open(capture Capture, rest string) int {
	before := len(m.Captures)
	if before == capturesMax {
		return m.fail("too many captures")
	}
	m.Captures = append(m.Captures, capture)
	end := m.match(capture.From, rest)
	if end == NoMatch {
		m.Captures = m.Captures[:before]
	}
	return end
}

func (m *Matcher) close(at int, rest string) int {
	for i, capture := range slices.Backward(m.Captures) {
		if capture.open {
			m.Captures[i] = Capture{From: capture.From, To: at}
			end := m.match(at, rest)
			m.Captures[i].open = end == NoMatch
			return end
		}
	}
	return m.fail("invalid pattern capture")
}

// repeated matches a back reference, such as %1, to the capture with the given index.
func (m *Matcher) repeated(at, index int) int {
	if index < 0 || index >= len(m.Captures) || m.Captures[index].open {
		return m.fail("invalid capture index")
	}
	capture := m.Captures[index]
	text := m.Subject[capture.From:capture.To]
	return endIf(m.spend(len(text)) && !capture.IsPosition && strings.HasPrefix(m.Subject[at:], text), at+len(text))
}

// balanced implements the pattern item %bxy, which matches from an opening x to the corresponding
// y. The remaining pattern starts with x and y.
func (m *Matcher) balanced(at int, rest string) (int, string) {
	if len(rest) < 2 {
		return m.fail("unbalanced pattern"), ""
	}
	if !strings.HasPrefix(m.Subject[at:], rest[:1]) {
		return NoMatch, ""
	}
	unclosed := 1
	for at++; unclosed > 0 && at < len(m.Subject) && m.spend(1); at++ {
		switch m.Subject[at] {
		case rest[1]:
			unclosed--
		case rest[0]:
			unclosed++
		}
	}
	return endIf(unclosed == 0, at), rest[2:]
}

// frontier implements the pattern item %f[set], which matches between a byte outside the set and a
// byte inside it. The remaining pattern starts with the set.
func (m *Matcher) frontier(at int, rest string) (int, string) {
	if !strings.HasPrefix(rest, "[") {
		return m.fail("missing '[' after '%f' in pattern"), ""
	}
	set, rest := m.cutClass(rest)
	inside := func(i int) bool {
		if i < 0 || i >= len(m.Subject) {
			return set.has(0)
		}
		return set.has(m.Subject[i])
	}
	return endIf(m.spend(len(set)) && !inside(at-1) && inside(at), at), rest
}
