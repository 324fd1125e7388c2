package sandbox

import (
	"errors"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/ringd/ringd/internal/format/resp"
)

const spaces = " \t\r\n\v\f"

// ToText converts a Lua string or number to a Go string, and reports false for other types. As in
// Lua, numbers are formatted with 14 significant digits.
func ToText(v lua.LValue) (text string, ok bool) {
	switch v := v.(type) {
	case lua.LString:
		return string(v), true
	case lua.LNumber:
		if !isFinite(float64(v)) {
			return resp.FormatDouble(float64(v)), true
		}
		return strconv.FormatFloat(float64(v), 'g', 14, 64), true
	}
	return "", false
}

// describe returns the text of any value.
func describe(v lua.LValue) string {
	if text, ok := ToText(v); ok {
		return text
	}
	return v.String()
}

// ToNumber converts a number or a numeric string to a float64.
func ToNumber(v lua.LValue) (f float64, ok bool) {
	switch v := v.(type) {
	case lua.LNumber:
		return float64(v), true
	case lua.LString:
		f, err := resp.ParseDouble(strings.Trim(string(v), spaces))
		return f, !errors.Is(err, strconv.ErrSyntax)
	}
	return 0, false
}

// Truncate converts f to an integer. On every CPU it behaves like x86: a value out of range becomes
// math.MinInt64.
func Truncate(f float64) int64 {
	if math.Abs(f) < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

// stringArithmetic replaces gopher-lua's arithmetic on strings, which parses "010" as an octal number.
var stringArithmetic = Functions{
	"__add": arithmetic(func(a, b float64) float64 { return a + b }),
	"__sub": arithmetic(func(a, b float64) float64 { return a - b }),
	"__mul": arithmetic(func(a, b float64) float64 { return a * b }),
	"__div": arithmetic(func(a, b float64) float64 { return a / b }),
	"__mod": arithmetic(func(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }),
	"__pow": arithmetic(math.Pow),
	"__unm": func(c Call) int { return c.Return(lua.LNumber(-c.operand(1))) },
}

func arithmetic(operator func(a, b float64) float64) Function {
	return func(c Call) int {
		if table, ok := c.Get(2).(*lua.LTable); ok && table.Metatable != lua.LNil {
			return c.Return(c.invoke(c.GetMetaField(table, c.name), c.Get(1), table))
		}
		return c.Return(lua.LNumber(operator(c.operand(1), c.operand(2))))
	}
}

func (c Call) operand(i int) float64 {
	f, ok := ToNumber(c.Get(i))
	if !ok {
		c.failf("attempt to perform arithmetic on a %s value", c.Get(i).Type())
	}
	return f
}
