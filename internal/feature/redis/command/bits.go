package command

import (
	"fmt"
	"iter"
	"math/bits"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// Bit 0 of a string is the most significant bit of its first byte. Bits beyond the end read as 0.

// bitOffset returns argument i as the offset of a bit. If width is not 0, "#n" stands for n times width.
func (c *call) bitOffset(i int, width int) int {
	const bitsMax = 8 * redisBytesMax
	text, unit := c.args[i], int64(1)
	if rest, isCounted := strings.CutPrefix(text, "#"); isCounted && width > 0 {
		text, unit = rest, int64(width)
	}
	n, ok := resp.ParseInteger(text)
	if !ok || n < 0 || n >= bitsMax || n*unit >= bitsMax {
		c.fail(Refusal("ERR bit offset is not an integer or out of range"))
		return 0
	}
	return int(n * unit)
}

// bytesAt returns a copy of the bytes that contain the width bits starting at offset.
func bytesAt(text value.StringValue, offset, width int) []byte {
	from, to := offset/8, (offset+width+7)/8
	some := make([]byte, to-from)
	if from < text.Len() {
		copy(some, text.Slice(from, min(to, text.Len())))
	}
	return some
}

// readBits returns up to 64 bits as a number.
func readBits(text value.StringValue, offset, width int) (n uint64) {
	some := bytesAt(text, offset, width)
	for i := offset % 8; i < offset%8+width; i++ {
		n = n<<1 | uint64(some[i/8]>>(7-i%8)&1)
	}
	return n
}

// writeBits returns text with the lowest width bits of n written at offset.
func writeBits(text value.StringValue, offset, width int, n uint64) value.StringValue {
	some := bytesAt(text, offset, width)
	for i := offset%8 + width - 1; i >= offset%8; i, n = i-1, n>>1 {
		some[i/8] = some[i/8]&^(0x80>>(i%8)) | byte(n&1)<<(7-i%8)
	}
	return text.Patch(offset/8, string(some))
}

// withBits pads text with zeros to at least count bits, and reports whether it grew.
func (c *call) withBits(text value.StringValue, count int) (_ value.StringValue, hasGrown bool) {
	length := (count + 7) / 8
	if length > max(text.Len(), c.stringBytesMax()) {
		c.fail(OwnRefusal(fmt.Sprintf(stringTooLong, c.stringBytesMax())))
	}
	if length <= text.Len() || c.failed() {
		return text, false
	}
	return text.Patch(length-1, "\x00"), true
}

func getBit(c *call) resp.Reply {
	offset := c.bitOffset(2, 0)
	return oneIf(readBits(c.lazyText(1), offset, 1) == 1)
}

func setBit(c *call) resp.Reply {
	offset := c.bitOffset(2, 0)
	c.require(c.args[3] == "0" || c.args[3] == "1", "ERR bit is not an integer or out of range")
	text, hasGrown := c.withBits(c.lazyText(1), offset+1)
	if c.failed() {
		return resp.Reply{}
	}
	old, bit := readBits(text, offset, 1), uint64(c.args[3][0]-'0')
	if hasGrown || bit != old {
		c.update(1, writeBits(text, offset, 1, bit))
	}
	return oneIf(old == 1)
}

// blocks yields the bytes [from, to) of text in blocks, each with its offset.
func (c *call) blocks(text value.StringValue, from, to int) iter.Seq2[int, string] {
	const blockBytes = 8 << 10
	return func(yield func(int, string) bool) {
		for at := from; at < to && c.mayContinue() && yield(at, text.Slice(at, min(at+blockBytes, to))); {
			at += blockBytes
		}
	}
}

// bitSpan converts the inclusive indexes first and last into the bit range [from, to). Argument i,
// if present, gives their unit: BYTE or BIT.
func (c *call) bitSpan(text value.StringValue, first, last int64, i int) (from, to int) {
	unit := 8
	if c.has(i) && c.end(i, "byte", "bit") == back {
		unit = 1
	}
	length := 8 * text.Len() / unit
	from, to = span(first, max(last, -int64(length)), length) // clamp the indexes as GETRANGE does
	return from * unit, to * unit
}

func bitCount(c *call) resp.Reply {
	text, found := load[value.StringValue](c, 1)
	if !found {
		return resp.Integer(0)
	}
	first, last := int64(0), int64(-1)
	if len(c.args) == 3 || c.has(5) {
		return c.fail(ErrSyntax)
	} else if c.has(3) {
		first, last = c.integer(2), c.integer(3)
	}
	if last < first && first < 0 {
		return resp.Integer(0)
	}
	from, to := c.bitSpan(text, first, last, 4)
	count := bits.OnesCount64(readBits(text, to-to%8, to%8)) - bits.OnesCount64(readBits(text, from-from%8, from%8))
	for _, block := range c.blocks(text, from/8, to/8) {
		for _, b := range []byte(block) {
			count += bits.OnesCount8(b)
		}
	}
	return resp.Integer(count)
}

func bitPos(c *call) resp.Reply {
	bit := c.integer(2)
	c.require(bit == 0 || bit == 1, "ERR The bit argument must be 1 or 0.")
	text, found := load[value.StringValue](c, 1)
	if !found {
		return resp.Integer(-bit)
	}
	c.require(!c.has(6), ErrSyntax)
	first, last := int64(0), int64(-1)
	if c.has(3) {
		first = c.integer(3)
	}
	if c.has(5) { // Redis checks the unit before the last index
		c.end(5, "byte", "bit")
	}
	if c.has(4) {
		last = c.integer(4)
	}
	from, to := c.bitSpan(text, first, last, 5)
	// XOR with flip turns a search for a 0 bit into a search for a 1 bit.
	flip, mask := byte(bit-1), byte(0xff)>>(from%8)
	for at, block := range c.blocks(text, from/8, (to+7)/8) {
		for i, b := range []byte(block) {
			if b, mask = (b^flip)&mask, 0xff; b != 0 && 8*(at+i)+bits.LeadingZeros8(b) < to {
				return resp.Integer(8*(at+i) + bits.LeadingZeros8(b))
			}
		}
	}
	if bit == 0 && !c.has(4) && from < to {
		return resp.Integer(to)
	}
	return resp.Integer(-1)
}

// bitOperations maps each BITOP operator to a function that combines a byte of the result so far
// with a byte of the next source.
var bitOperations = map[string]func(a, b byte) byte{
	"and": func(a, b byte) byte { return a & b },
	"or":  func(a, b byte) byte { return a | b },
	"xor": func(a, b byte) byte { return a ^ b },
	"not": func(_, b byte) byte { return ^b },
}

func bitOp(c *call) resp.Reply {
	name := c.word(1)
	operate, isKnown := bitOperations[name]
	c.require(isKnown, ErrSyntax)
	c.require(name != "not" || !c.has(4), "ERR BITOP NOT must be called with a single source key.")
	var result []byte
	length := 0
	for i := 3; c.has(i) && c.mayContinue(); i++ {
		text, apply := c.lazyText(i), operate
		length = max(length, text.Len())
		switch {
		case name != "and":
			result = padded(result, length)
		case i == 3:
			result, apply = padded(result, length), bitOperations["or"]
		default: // the AND is zero beyond the end of the shortest source
			result = result[:min(len(result), text.Len())]
		}
		for at, block := range c.blocks(text, 0, min(text.Len(), len(result))) {
			for j, b := range []byte(block) {
				result[at+j] = apply(result[at+j], b)
			}
		}
	}
	if length == 0 {
		c.remove(2)
		return resp.Integer(0)
	}
	return c.overwrite(2, value.String(padded(result, length)))
}

func padded(some []byte, length int) []byte { return append(some, make([]byte, length-len(some))...) }
