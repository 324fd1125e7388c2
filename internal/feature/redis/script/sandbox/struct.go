package sandbox

import (
	"cmp"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// structFunctions convert between values and binary records.
var structFunctions = Functions{"pack": packRecord, "unpack": unpackRecord, "size": recordSize}

func packRecord(c Call) int {
	c.Push(lua.LNil) // so that errors report a missing argument as "nil", as in Redis
	out, argument := meteredBuilder{call: c}, 1
	for f := range c.fields() {
		out.add(strings.Repeat("\x00", f.padding(out.text.Len())))
		if f.letter != 'x' {
			argument++
		}
		out.add(f.pack(c, argument))
	}
	return c.Return(out.result())
}

// pack encodes argument i in the format of field f.
func (f structField) pack(c Call, i int) string {
	switch f.letter {
	case 'x':
		return "\x00"
	case 's':
		return c.text(i) + "\x00"
	case 'c':
		text := c.text(i)
		// Report argument i+1, to match the number in Redis' error message.
		c.require(len(text) >= f.size, i+1, "string too short")
		return text[:cmp.Or(f.size, len(text))]
	case 'f':
		return f.encode(uint64(math.Float32bits(float32(c.number(i)))))
	case 'd':
		return f.encode(math.Float64bits(c.number(i)))
	}
	if n := c.number(i); 0 <= n && n < 1<<64 {
		return f.encode(uint64(n))
	}
	return f.encode(uint64(Truncate(c.number(i))))
}

// unpackRecord returns the values of a record, and the position after it.
func unpackRecord(c Call) int {
	data, offset := c.text(2), c.integerOr(3, 1)-1
	c.require(offset >= 0, 3, "offset must be 1 or greater")
	var values []lua.LValue
	for f := range c.fields() {
		if f.letter == 'c' && f.size == 0 {
			values, f.size = c.popSize(values)
		}
		offset += f.padding(offset)
		c.require(0 <= f.size && f.size <= len(data)-offset, 2, "data string too short")
		if f.letter == 's' {
			f.size = strings.IndexByte(data[offset:], 0) + 1
			if f.size == 0 {
				c.failf("unfinished string in data")
			}
		}
		if f.letter != 'x' {
			values = append(values, f.unpack(c, data, offset))
		}
		offset += f.size
		if len(values) >= resultsMax {
			c.failf("stack overflow (too many results)")
		}
	}
	return c.Return(append(values, lua.LNumber(offset+1))...)
}

// popSize removes the last unpacked value and returns it as a size. The format item "c0" uses the
// preceding value as its string length.
func (c Call) popSize(values []lua.LValue) (rest []lua.LValue, size int) {
	if last := len(values) - 1; last >= 0 {
		if n, ok := ToNumber(values[last]); ok {
			return values[:last], int(Truncate(n))
		}
	}
	return nil, c.failf("format 'c0' needs a previous size")
}

// unpack returns the value of the field at an offset of a record.
func (f structField) unpack(c Call, record string, offset int) lua.LValue {
	data := record[offset:]
	switch f.letter {
	case 's':
		return c.part(record, data[:f.size-1])
	case 'c':
		return c.part(record, data[:f.size])
	case 'f':
		return lua.LNumber(math.Float32frombits(uint32(f.decode(data))))
	case 'd':
		return lua.LNumber(math.Float64frombits(f.decode(data)))
	case 'b', 'h', 'i', 'l':
		unusedBits := 8 * max(0, wordBytes-f.size)
		return lua.LNumber(int64(f.decode(data)) << unusedBits >> unusedBits)
	}
	return lua.LNumber(f.decode(data))
}

func recordSize(c Call) int {
	size := 0
	for f := range c.fields() {
		c.require(f.letter != 's', 1, "option 's' has no fixed size")
		c.require(f.letter != 'c' || f.size > 0, 1, "option 'c0' has no fixed size")
		size += f.padding(size) + f.size
	}
	return c.Return(lua.LNumber(size))
}
