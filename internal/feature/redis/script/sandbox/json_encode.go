package sandbox

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// In a JSON string, the byte jsonSpecials[i] is escaped as a backslash followed by jsonEscapes[i].
const (
	jsonSpecials = "\"\\/\b\f\n\r\t"
	jsonEscapes  = `"\/bfnrt`
)

func (s *jsonSettings) encode(c Call) int {
	c.require(c.GetTop() == 1, 1, "expected 1 argument")
	e := jsonEncoder{meteredBuilder{call: c}, s}
	e.encode(c.Get(1), 1)
	return c.Return(e.result())
}

type jsonEncoder struct {
	meteredBuilder
	settings *jsonSettings
}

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
		e.add(e.number(v))
	case lua.LString:
		e.quote(string(v))
	case *lua.LTable:
		if depth > min(e.settings.encodeDepthMax, jsonDepthMax) {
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

func (e *jsonEncoder) number(n lua.LNumber) string {
	switch {
	case isFinite(float64(n)):
		return strconv.FormatFloat(float64(n), 'g', e.settings.precision, 64)
	case e.settings.encodeInvalid == off:
		e.refuse(n, "must not be NaN or Inf")
	case e.settings.encodeInvalid == asNull:
		return "null"
	}
	return describe(n)
}

// arrayLength returns the length of the JSON array that encodes table. A result below 1 means that
// table must be encoded as a JSON object.
func (e *jsonEncoder) arrayLength(table *lua.LTable) int {
	s := e.settings
	highest, count := highestPosition(table)
	if s.sparseRatio == 0 || highest <= float64(max(s.sparseSafe, s.sparseRatio*count)) {
		return int(min(highest, math.MaxInt32))
	}
	if s.convertSparse == off {
		e.refuse(table, "excessively sparse array")
	}
	return 0
}

func (e *jsonEncoder) array(table *lua.LTable, length, depth int) {
	separator := "["
	for i := range length {
		e.add(separator)
		e.encode(load(table, lua.LNumber(i+1)), depth+1)
		separator = ","
	}
	e.add("]")
}

func (e *jsonEncoder) object(table *lua.LTable, depth int) {
	e.add("{")
	separator := ""
	for key, v := range Entries(table) {
		e.add(separator)
		switch key := key.(type) {
		case lua.LString:
			e.quote(string(key))
		case lua.LNumber:
			e.quote(e.number(key))
		default:
			e.refuse(key, "table key must be a number or string")
		}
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
		copied = i + 1
		if special >= 0 {
			e.add(`\` + jsonEscapes[special:special+1])
		} else {
			e.add(fmt.Sprintf(`\u%04x`, b))
		}
	}
	e.add(text[copied:])
	e.add(`"`)
}
