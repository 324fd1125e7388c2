package sandbox

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// growingBytesMin is the length from which a concatenation gets spare capacity. Shorter strings are
// cheap enough to copy.
const growingBytesMin = 1 << 10

// concatBuffers holds the latest long results of concatenations, with spare capacity, so that a
// loop with text = text .. more takes linear time.
type concatBuffers struct {
	buffers [4]strings.Builder
	oldest  int
}

// bufferFor returns the buffer whose content equals text. If there is none, it resets and returns
// the oldest buffer.
func (g *concatBuffers) bufferFor(text string) *strings.Builder {
	for i := range g.buffers {
		if g.buffers[i].String() == text {
			return &g.buffers[i]
		}
	}
	buffer := &g.buffers[g.oldest]
	g.oldest = (g.oldest + 1) % len(g.buffers)
	buffer.Reset()
	return buffer
}

// join concatenates strings and numbers.
func (c Call) join(operands []lua.LValue) lua.LString {
	texts, length := make([]string, len(operands)), 0
	for i, operand := range operands {
		texts[i] = describe(operand)
		length += len(texts[i])
	}
	if len(texts[0]) < growingBytesMin {
		c.Allocate(length)
		return lua.LString(strings.Join(texts, ""))
	}
	out := c.machine.growing.bufferFor(texts[0])
	if length > out.Cap() {
		out.Reset()
		c.Allocate(length + length/4)
		out.Grow(length + length/4)
		out.WriteString(texts[0])
	}
	for _, text := range texts[1:] {
		out.WriteString(text)
	}
	return lua.LString(out.String())
}
