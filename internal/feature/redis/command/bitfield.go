package command

import (
	"math"

	"github.com/ringd/ringd/internal/format/resp"
)

// bitfieldOp is one GET, SET or INCRBY of BITFIELD.
type bitfieldOp struct {
	name, overflow string
	isSigned       bool
	offset, width  int
	operand        int64
}

// bitfieldOps reads the arguments of BITFIELD.
func (c *call) bitfieldOps() (all []bitfieldOp) {
	overflow := "wrap"
	for i := 2; c.has(i) && c.mayContinue(); {
		switch name := c.word(i); {
		case name == "overflow" && c.has(i+1):
			overflow = c.word(i + 1)
			i += 2
			c.require(overflow == "wrap" || overflow == "sat" || overflow == "fail",
				"ERR Invalid OVERFLOW type specified")
		case name == "get" && c.has(i+2), (name == "set" || name == "incrby") && c.has(i+3):
			a := bitfieldOp{name: name, overflow: overflow}
			a.isSigned, a.width = c.fieldType(i + 1)
			a.offset = c.bitOffset(i+2, a.width)
			i += 3
			if name != "get" {
				a.operand = c.integer(i)
				i++
			}
			all = append(all, a)
		default:
			c.fail(ErrSyntax)
		}
	}
	return all
}

// fieldType parses argument i as a bit field type, such as "i16" or "u8".
func (c *call) fieldType(i int) (isSigned bool, width int) {
	text := c.args[i]
	sign := text[:min(len(text), 1)]
	n, ok := resp.ParseInteger(text[len(sign):])
	isSupported := (sign == "i" && n <= 64) || (sign == "u" && n <= 63)
	c.require(ok && n >= 1 && isSupported,
		"ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	return sign == "i", int(n)
}

// wrapped truncates word to the field's width, and sign-extends it if the field is signed.
func (a bitfieldOp) wrapped(word uint64) int64 {
	word <<= 64 - a.width
	if a.isSigned {
		return int64(word) >> (64 - a.width)
	}
	return int64(word >> (64 - a.width))
}

// result returns the field's value after a SET or INCRBY. It reports false if the value overflows
// under OVERFLOW FAIL.
func (a bitfieldOp) result(old int64) (_ int64, ok bool) {
	lowest, highest := int64(0), int64(math.MaxInt64)>>(64-a.width)
	if a.isSigned {
		lowest = -highest - 1
	} else {
		highest = 2*highest + 1
	}
	if a.name == "set" {
		old = 0
	}
	sum, nearest := old+a.operand, highest
	fits := lowest <= sum && sum <= highest && sum < old == (a.operand < 0)
	if a.operand < 0 && (a.isSigned || a.name == "incrby") {
		// A negative operand saturates at the minimum, except in an unsigned SET, which treats it as a huge
		// number.
		nearest = lowest
	}
	if !fits && a.overflow == "sat" {
		return nearest, true
	}
	return a.wrapped(uint64(sum)), fits || a.overflow == "wrap"
}

// bitField implements BITFIELD and BITFIELD_RO.
func bitField(c *call) resp.Reply {
	accesses, needed := c.bitfieldOps(), 0
	for _, a := range accesses {
		if a.name != "get" {
			needed = max(needed, a.offset+a.width)
		}
	}
	c.require(needed == 0 || c.row.Is(Write), "ERR BITFIELD_RO only supports the GET subcommand")
	text, hasChanged := c.withBits(c.lazyText(1), needed)
	// An operation that overflows under OVERFLOW FAIL leaves its reply null.
	replies := make([]resp.Reply, len(accesses))
	for i := 0; i < len(accesses) && c.mayContinue(); i++ {
		a := accesses[i]
		old := a.wrapped(readBits(text, a.offset, a.width))
		n, ok := old, true
		if a.name != "get" {
			n, ok = a.result(old)
		}
		if !ok {
			continue
		}
		replies[i] = resp.Integer(old)
		if a.name == "incrby" {
			replies[i] = resp.Integer(n)
		}
		if n != old {
			text, hasChanged = writeBits(text, a.offset, a.width, uint64(n)), true
		}
	}
	if hasChanged {
		c.update(1, text)
	}
	return resp.Array(replies...)
}
