package sandbox

import (
	"math"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

var stringFunctions = Functions{
	"byte":    toBytes,
	"char":    fromBytes,
	"find":    find,
	"format":  format,
	"gfind":   matchAll,
	"gmatch":  matchAll,
	"gsub":    substitute,
	"len":     func(c Call) int { return c.Return(lua.LNumber(len(c.text(1)))) },
	"lower":   transform(changeCase('A', 'a')),
	"match":   matchFirst,
	"rep":     repeat,
	"reverse": transform(slices.Reverse[[]byte]),
	"sub":     cut,
	"upper":   transform(changeCase('a', 'A')),
}

// absolute converts a negative position, which counts from the end of text, into a 1-based
// position.
func absolute(position int, text string) int {
	if position < 0 {
		return position + len(text) + 1
	}
	return position
}

func substring(text string, first, last int) string {
	first, last = max(absolute(first, text), 1), min(absolute(last, text), len(text))
	if first > last {
		return ""
	}
	return text[first-1 : last]
}

func cut(c Call) int {
	text := c.text(1)
	return c.Return(c.part(text, substring(text, c.integer(2), c.integerOr(3, -1))))
}

func toBytes(c Call) int {
	first := c.integerOr(2, 1)
	text := substring(c.text(1), first, c.integerOr(3, first))
	if len(text) > resultsMax {
		c.failf("stack overflow (string slice too long)")
	}
	for _, b := range []byte(text) {
		c.Push(lua.LNumber(b))
	}
	return len(text)
}

func fromBytes(c Call) int {
	c.Allocate(c.GetTop())
	text := make([]byte, c.GetTop())
	for i := range text {
		n := c.integer(i + 1)
		c.require(0 <= n && n <= math.MaxUint8, i+1, "invalid value")
		text[i] = byte(n)
	}
	return c.Return(lua.LString(text))
}

func repeat(c Call) int {
	text, count := c.text(1), max(0, c.integer(2))
	c.Allocate(len(text) * count)
	return c.Return(lua.LString(strings.Repeat(text, count)))
}

func transform(change func([]byte)) Function {
	return func(c Call) int {
		c.Allocate(len(c.text(1)))
		text := []byte(c.text(1))
		change(text)
		return c.Return(lua.LString(text))
	}
}

// changeCase returns a function that converts the case of ASCII letters. changeCase('a', 'A')
// converts to upper case, and changeCase('A', 'a') to lower case.
func changeCase(from, to byte) func([]byte) {
	return func(text []byte) {
		for i, b := range text {
			if b-from <= 'z'-'a' {
				text[i] = b - from + to
			}
		}
	}
}
