package sandbox

import (
	"fmt"
	"math"
	"slices"

	lua "github.com/yuin/gopher-lua"
)

// jsonDepthMax bounds nesting, whatever the settings say. Redis runs out of stack before this depth.
const jsonDepthMax = 8000

// A jsonChoice is the value of a non-numeric cjson setting.
type jsonChoice int

const (
	off jsonChoice = iota
	on
	asNull
)

var choiceNames = []string{off: "off", on: "on", asNull: "null"}

// jsonSettings holds the configuration of one instance of the cjson library.
type jsonSettings struct {
	// An array is too sparse if its length is above both sparseSafe and sparseRatio times the
	// number of its elements. It is then refused, or with convertSparse written as an object. A
	// ratio of 0 allows all arrays.
	sparseRatio, sparseSafe int
	convertSparse           jsonChoice

	encodeDepthMax, decodeDepthMax int
	// precision is the number of significant digits.
	precision int
	// encodeInvalid and decodeInvalid control the handling of numbers that are not valid JSON, such as
	// inf.
	encodeInvalid, decodeInvalid jsonChoice
	// keepBuffer has no effect.
	keepBuffer jsonChoice
}

var defaultJSONSettings = jsonSettings{
	sparseRatio:    2,
	sparseSafe:     10,
	encodeDepthMax: 1000,
	decodeDepthMax: 1000,
	precision:      14,
	decodeInvalid:  on,
	keepBuffer:     on,
}

// newJSONLibrary returns an instance of cjson, which reads and changes s.
func (m *Machine) newJSONLibrary(s *jsonSettings) *lua.LTable {
	library := m.newFunctions(Functions{
		"encode": s.encode,
		"decode": s.decode,
		"encode_sparse_array": configure(oneOf(&s.convertSparse, on),
			between(&s.sparseRatio, 0, math.MaxInt32), between(&s.sparseSafe, 0, math.MaxInt32)),
		"encode_max_depth":        configure(between(&s.encodeDepthMax, 1, math.MaxInt32)),
		"decode_max_depth":        configure(between(&s.decodeDepthMax, 1, math.MaxInt32)),
		"encode_number_precision": configure(between(&s.precision, 1, 14)),
		"encode_invalid_numbers":  configure(oneOf(&s.encodeInvalid, asNull)),
		"decode_invalid_numbers":  configure(oneOf(&s.decodeInvalid, on)),
		"encode_keep_buffer":      configure(oneOf(&s.keepBuffer, on)),
		"new": func(c Call) int {
			c.Allocate(8 * TableBytes)
			return c.Return(m.newJSONLibrary(new(defaultJSONSettings)))
		},
	})
	library.RawSetString("null", m.null)
	library.RawSetString("_NAME", lua.LString("cjson"))
	library.RawSetString("_VERSION", lua.LString("2.1.0"))
	return library
}

// A jsonOption sets a cjson setting to argument i, unless that argument is nil. It returns the
// setting's value.
type jsonOption func(c Call, i int) lua.LValue

// configure returns a Lua function that gets and sets cjson settings. It takes one argument and
// returns one result per option.
func configure(options ...jsonOption) Function {
	return func(c Call) int {
		c.require(c.GetTop() <= len(options), len(options)+1, "found too many arguments")
		results := make([]lua.LValue, len(options))
		for i, apply := range options {
			results[i] = apply(c, i+1)
		}
		return c.Return(results...)
	}
}

func between(setting *int, lowest, highest int) jsonOption {
	return func(c Call, i int) lua.LValue {
		n := c.integerOr(i, *setting)
		// Redis' error message always names argument 1, whichever argument is out of range.
		c.require(lowest <= n && n <= highest, 1, fmt.Sprintf("expected integer between %d and %d", lowest, highest))
		*setting = n
		return lua.LNumber(n)
	}
}

// oneOf returns a jsonOption for *setting that accepts a boolean or one of choiceNames[:last+1].
func oneOf(setting *jsonChoice, last jsonChoice) jsonOption {
	return func(c Call, i int) lua.LValue {
		switch c.Get(i) {
		case lua.LNil:
		case lua.LFalse:
			*setting = off
		case lua.LTrue:
			*setting = on
		default:
			named := slices.Index(choiceNames[:last+1], c.text(i))
			c.require(named >= 0, i, "invalid option '"+c.text(i)+"'")
			*setting = jsonChoice(named)
		}
		if *setting == asNull {
			return lua.LString(choiceNames[asNull])
		}
		return lua.LBool(*setting == on)
	}
}
