package sandbox

import (
	"fmt"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// These are the defaults of cjson.
const (
	jsonDepthMax = 1000
	// An array is too sparse to be encoded if it is longer than sparseLengthSafe, and more than half of it is missing.
	sparseLengthSafe = 10
)

// The bytes of jsonSpecials are written as a backslash and the byte at the same place of jsonEscapes.
const (
	jsonSpecials = "\"\\/\b\f\n\r\t"
	jsonEscapes  = `"\/bfnrt`
)

func encodeJSON(c Call) int {
	c.require(c.GetTop() == 1, 1, "expected 1 argument")
	e := jsonEncoder{builder{call: c}}
	e.encode(c.Get(1), 1)
	return c.Return(e.result())
}

type jsonEncoder struct{ builder }

func (e *jsonEncoder) refuse(v lua.LValue, reason string) {
	e.call.failf("Cannot serialise %s: %s", v.Type(), reason)
}

func (e *jsonEncoder) encode(v lua.LValue, depth int) {
	switch v := v.(type) {
	case *lua.LNilType, *lua.LUserData: // cjson.null is the only userdata
		e.add("null")
	case lua.LBool:
		e.add(v.String())
	case lua.LNumber:
		if !isFinite(float64(v)) {
			e.refuse(v, "must not be NaN or Inf")
		}
		e.add(describe(v))
	case lua.LString:
		e.quote(string(v))
	case *lua.LTable:
		if depth > jsonDepthMax {
			e.call.failf("Cannot serialise, excessive nesting (%d)", depth)
		}
		if length := e.arrayLength(v); length > 0 {
			e.array(v, length, depth)
		} else {
			e.object(v, depth)
		}
	default:
		e.refuse(v, "type not supported")
	}
}

// arrayLength returns the highest key of a table whose keys are all positive integers, and otherwise 0.
func (e *jsonEncoder) arrayLength(table *lua.LTable) int {
	var highest, count float64
	for key := range Entries(table) {
		index, _ := key.(lua.LNumber)
		if index < 1 || float64(index) != math.Floor(float64(index)) {
			return 0
		}
		highest, count = max(highest, float64(index)), count+1
	}
	if highest > max(sparseLengthSafe, 2*count) {
		e.refuse(table, "excessively sparse array")
	}
	return int(highest)
}

func (e *jsonEncoder) array(table *lua.LTable, length, depth int) {
	separator := "["
	for i := range length {
		e.add(separator)
		e.encode(table.RawGetInt(i+1), depth+1)
		separator = ","
	}
	e.add("]")
}

func (e *jsonEncoder) object(table *lua.LTable, depth int) {
	e.add("{")
	separator := ""
	for key, v := range Entries(table) {
		name, ok := ToText(key)
		if !ok {
			e.refuse(key, "table key must be a number or string")
		}
		e.add(separator)
		e.quote(name)
		e.add(":")
		e.encode(v, depth+1)
		separator = ","
	}
	e.add("}")
}

func (e *jsonEncoder) quote(text string) {
	e.add(`"`)
	copied := 0
	for i, b := range []byte(text) {
		special := strings.IndexByte(jsonSpecials, b)
		if special < 0 && b >= ' ' && b != 0x7f {
			continue
		}
		e.add(text[copied:i])
		if copied = i + 1; special >= 0 {
			e.add(`\` + jsonEscapes[special:special+1])
		} else {
			e.add(fmt.Sprintf(`\u%04x`, b))
		}
	}
	e.add(text[copied:])
	e.add(`"`)
}
