package sandbox

import (
	"fmt"
	"math"
	"math/bits"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// bitFunctions implements the "bit" library (LuaBitOp). Its functions operate on 32-bit integers
// and return signed results.
var bitFunctions = Functions{
	"tobit":   func(c Call) int { return c.returnWord(c.word(1)) },
	"bnot":    func(c Call) int { return c.returnWord(^c.word(1)) },
	"bswap":   func(c Call) int { return c.returnWord(bits.ReverseBytes32(c.word(1))) },
	"band":    foldWords(func(a, b uint32) uint32 { return a & b }),
	"bor":     foldWords(func(a, b uint32) uint32 { return a | b }),
	"bxor":    foldWords(func(a, b uint32) uint32 { return a ^ b }),
	"lshift":  shift(func(w uint32, n int) uint32 { return w << n }),
	"rshift":  shift(func(w uint32, n int) uint32 { return w >> n }),
	"arshift": shift(func(w uint32, n int) uint32 { return uint32(int32(w) >> n) }),
	"rol":     shift(bits.RotateLeft32),
	"ror":     shift(func(w uint32, n int) uint32 { return bits.RotateLeft32(w, -n) }),
	"tohex":   toHex,
}

func (c Call) word(i int) uint32 { return uint32(Truncate(math.RoundToEven(c.number(i)))) }

func (c Call) returnWord(word uint32) int { return c.Return(lua.LNumber(int32(word))) }

func foldWords(operator func(a, b uint32) uint32) Function {
	return func(c Call) int {
		word := c.word(1)
		for i := 2; i <= c.GetTop(); i++ {
			word = operator(word, c.word(i))
		}
		return c.returnWord(word)
	}
}

func shift(operator func(word uint32, n int) uint32) Function {
	return func(c Call) int { return c.returnWord(operator(c.word(1), int(c.word(2)%32))) }
}

func toHex(c Call) int {
	digits := fmt.Sprintf("%08x", c.word(1))
	count := c.integerOr(2, len(digits))
	if count < 0 {
		digits, count = strings.ToUpper(digits), -count
	}
	return c.Return(lua.LString(digits[max(0, len(digits)-count):]))
}
