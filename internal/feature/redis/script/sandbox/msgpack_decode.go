package sandbox

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// unpackedDepthMax is the maximum nesting depth that cmsgpack.unpack accepts. Redis runs out of
// stack at about the same depth.
const unpackedDepthMax = 4000

// msgpackFunctions implements the "cmsgpack" Lua library.
var msgpackFunctions = Functions{
	"pack":         packValues,
	"unpack":       func(c Call) int { return c.unpackValues(0, 0) },
	"unpack_one":   func(c Call) int { return c.unpackValues(1, c.integerOr(2, 0)) },
	"unpack_limit": func(c Call) int { return c.unpackValues(c.integer(2), c.integerOr(3, 0)) },
}

// unpackValues decodes at most limit MessagePack values from argument 1, starting at offset. Its
// Lua results are the next offset (-1 at the end of the input), followed by the values. If limit
// and offset are both 0, it returns all values and no offset.
func (c Call) unpackValues(limit, offset int) int {
	u := msgpackDecoder{call: c, text: c.text(1)}
	switch {
	case offset < 0 || limit < 0: // like Redis, print the input length where the message says "limit"
		c.failf("Invalid request to unpack with offset of %d and limit of %d.", offset, len(u.text))
	case offset > len(u.text):
		c.failf("Start offset %d greater than input length %d.", offset, len(u.text))
	}
	wantsAll := limit == 0 && offset == 0
	var values []lua.LValue
	for u.rest = u.text[offset:]; u.rest != "" && (wantsAll || len(values) < limit); {
		if values = append(values, u.unpack(0)); len(values) >= resultsMax {
			c.failf("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)")
		}
	}
	switch {
	case wantsAll:
		return c.Return(values...)
	case u.rest == "":
		return c.Return(lua.LNumber(-1)) + c.Return(values...)
	}
	return c.Return(lua.LNumber(len(u.text)-len(u.rest))) + c.Return(values...)
}

// msgpackDecoder reads MessagePack. Like cmsgpack, it supports neither binary values nor extensions.
type msgpackDecoder struct {
	call       Call
	text, rest string
}

func (u *msgpackDecoder) take(size uint64) (bytes string) {
	if size > uint64(len(u.rest)) {
		u.call.failf("Missing bytes in input.")
	}
	bytes, u.rest = u.rest[:size], u.rest[size:]
	return bytes
}

func (u *msgpackDecoder) unsigned(size int) (n uint64) {
	for _, b := range []byte(u.take(uint64(size))) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (u *msgpackDecoder) unpack(depth int) lua.LValue {
	u.call.checkTime()
	switch code := u.unsigned(1); {
	case code < codeShortMap || code >= codeNegative:
		return lua.LNumber(int8(code))
	case code < codeShortArray:
		return u.table(code-codeShortMap, true, depth)
	case code < codeShortString:
		return u.table(code-codeShortArray, false, depth)
	case code < codeNil:
		return u.call.part(u.text, u.take(code-codeShortString))
	case code == codeNil:
		return lua.LNil
	case code == codeFalse || code == codeTrue:
		return lua.LBool(code == codeTrue)
	case code == codeFloat:
		return lua.LNumber(math.Float32frombits(uint32(u.unsigned(4))))
	case code == codeDouble:
		return lua.LNumber(math.Float64frombits(u.unsigned(8)))
	case codeUnsigned8 <= code && code < codeSigned8: // as in Redis, numbers from 2^63 on come out negative
		return lua.LNumber(int64(u.unsigned(1 << (code - codeUnsigned8))))
	case codeSigned8 <= code && code < codeSigned8+4:
		size := 1 << (code - codeSigned8)
		unusedBits := 8 * (wordBytes - size)
		return lua.LNumber(int64(u.unsigned(size)) << unusedBits >> unusedBits)
	case code >= codeMap16:
		return u.table(u.unsigned(2<<(code-codeMap16)), true, depth)
	case code >= codeArray16:
		return u.table(u.unsigned(2<<(code-codeArray16)), false, depth)
	case code >= codeString8:
		return u.call.part(u.text, u.take(u.unsigned(1<<(code-codeString8))))
	}
	u.call.failf("Bad data format in input.")
	return lua.LNil
}

func (u *msgpackDecoder) table(length uint64, isMap bool, depth int) *lua.LTable {
	if depth == unpackedDepthMax {
		u.call.failf("stack overflow (too many nested tables)")
	}
	table := u.call.newTable()
	for i := range length {
		var key lua.LValue = lua.LNumber(i + 1)
		if isMap {
			key = u.unpack(depth + 1)
		}
		u.call.store(table, key, u.unpack(depth+1))
	}
	return table
}
