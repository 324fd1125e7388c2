package sandbox

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// packedDepthMax is the maximum nesting depth that cmsgpack.pack encodes. Deeper tables are encoded
// as nil, which keeps a cyclic table from causing infinite recursion.
const packedDepthMax = 16

// These are MessagePack's type codes. Wider variants of a type have consecutive codes: for example,
// codeUnsigned8+1 is uint16, and codeUnsigned8+2 is uint32.
const (
	codeShortMap    = 0x80 // the length is added to this code
	codeShortArray  = 0x90
	codeShortString = 0xa0
	codeNil         = 0xc0
	codeFalse       = 0xc2
	codeTrue        = 0xc3
	codeFloat       = 0xca
	codeDouble      = 0xcb
	codeUnsigned8   = 0xcc
	codeSigned8     = 0xd0
	codeString8     = 0xd9
	codeArray16     = 0xdc
	codeMap16       = 0xde
	codeNegative    = 0xe0 // the codes from here on are the numbers -32 to -1
)

func packValues(c Call) int {
	c.require(c.GetTop() > 0, 0, "MessagePack pack needs input.")
	p := msgpackEncoder{meteredBuilder{call: c}}
	for _, v := range c.from(1) {
		p.pack(v, 0)
	}
	return c.Return(p.result())
}

// msgpackEncoder writes MessagePack as cmsgpack does: each value in its shortest form.
type msgpackEncoder struct{ meteredBuilder }

// head writes a type code, followed by n as a big-endian integer of the given size in bytes.
func (p *msgpackEncoder) head(code byte, n uint64, size int) {
	p.add(string([]byte{code}) + structField{size: size, bigEndian: true}.encode(n))
}

// unsigned writes a type code and n. It starts from the given code and size in bytes, and moves on
// to wider variants of the type until n fits.
func (p *msgpackEncoder) unsigned(code byte, n uint64, size int) {
	for ; size < wordBytes && n>>(8*size) != 0; size *= 2 {
		code++
	}
	p.head(code, n, size)
}

func (p *msgpackEncoder) pack(v lua.LValue, depth int) {
	switch v := v.(type) {
	case lua.LBool:
		if v {
			p.head(codeTrue, 0, 0)
		} else {
			p.head(codeFalse, 0, 0)
		}
	case lua.LNumber:
		p.number(float64(v))
	case lua.LString:
		p.length(len(v), codeShortString, 32, codeString8, 1)
		p.add(string(v))
	case *lua.LTable:
		p.table(v, depth)
	default:
		p.head(codeNil, 0, 0)
	}
}

// length writes the header of a string, array or map of length n. If n < shortEnd, the header is
// the single byte short+n. Otherwise it is a type code followed by n.
func (p *msgpackEncoder) length(n int, short byte, shortEnd int, long byte, size int) {
	if n < shortEnd {
		p.head(short+byte(n), 0, 0)
	} else {
		p.unsigned(long, uint64(n), size)
	}
}

func (p *msgpackEncoder) number(f float64) {
	switch n := Truncate(f); {
	case float64(n) != f && float64(float32(f)) == f:
		p.head(codeFloat, uint64(math.Float32bits(float32(f))), 4)
	case float64(n) != f:
		p.head(codeDouble, math.Float64bits(f), 8)
	case -32 <= n && n <= math.MaxInt8:
		p.head(byte(n), 0, 0)
	case n > 0:
		p.unsigned(codeUnsigned8, uint64(n), 1)
	default:
		code, size := byte(codeSigned8), 1
		for ; n>>(8*size-1) != -1; size *= 2 {
			code++
		}
		p.head(code, uint64(n), size)
	}
}

// table writes an array if the keys are 1 to some n, and otherwise a map.
func (p *msgpackEncoder) table(table *lua.LTable, depth int) {
	if depth == packedDepthMax {
		p.head(codeNil, 0, 0)
		return
	}
	highest, count := highestPosition(table)
	isArray := highest == float64(count)
	if isArray {
		p.length(count, codeShortArray, 16, codeArray16, 2)
	} else {
		p.length(count, codeShortMap, 16, codeMap16, 2)
	}
	for key, v := range Entries(table) {
		if !isArray {
			p.pack(key, depth+1)
		}
		p.pack(v, depth+1)
	}
}
