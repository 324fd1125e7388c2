package sandbox

import (
	"fmt"
	"math"

	lua "github.com/yuin/gopher-lua"
)

// A Function is a Go function that Lua code can call. It returns the number of its Lua results,
// usually by way of [Call.Return].
type Function func(c Call) int

// Functions holds the functions of a Lua library, by name.
type Functions map[string]Function

// A Call is one invocation of a [Function] from Lua. Arguments are numbered from 1. Methods that
// read an argument raise a Lua error, and do not return, if it is invalid.
type Call struct {
	*lua.LState
	machine *Machine
	name    string
}

// Return pushes results onto the Lua stack and returns their number.
func (c Call) Return(results ...lua.LValue) int {
	for _, result := range results {
		c.Push(result)
	}
	return len(results)
}

// Abort ends the program with an error that it can't catch, unless err is nil.
func (Call) Abort(err error) {
	if err != nil {
		panic(abortPanic{err})
	}
}

// Raise raises a value as a Lua error.
func (c Call) Raise(v lua.LValue) int {
	c.Error(v, 0)
	return 0
}

// failf raises a Lua error with the formatted message, prefixed with the script's current line
// number.
func (c Call) failf(format string, args ...any) int {
	return c.Raise(lua.LString(c.position(0) + fmt.Sprintf(format, args...)))
}

func (c Call) position(level int) string {
	if line := lineAt(c.LState, level); line > 0 {
		return fmt.Sprintf("%s:%d: ", ProgramName, line)
	}
	return ""
}

func (c Call) require(condition bool, argument int, problem string) {
	if !condition {
		c.failf("bad argument #%d to '%s' (%s)", argument, c.name, problem)
	}
}

func (c Call) requireType(condition bool, i int, wanted string) {
	if condition {
		return
	}
	got := "no value"
	if i <= c.GetTop() {
		got = c.Get(i).Type().String()
	}
	c.require(false, i, wanted+" expected, got "+got)
}

func (c Call) any(i int) lua.LValue {
	c.require(i <= c.GetTop(), i, "value expected")
	return c.Get(i)
}

func (c Call) text(i int) string {
	text, ok := ToText(c.Get(i))
	c.requireType(ok, i, "string")
	return text
}

func (c Call) textOr(i int, otherwise string) string {
	if c.Get(i) == lua.LNil {
		return otherwise
	}
	return c.text(i)
}

func (c Call) number(i int) float64 {
	f, ok := ToNumber(c.Get(i))
	c.requireType(ok, i, "number")
	return f
}

// integer returns argument i as an integer. It is clamped to 32 bits, so that adding or multiplying
// two such values can't overflow.
func (c Call) integer(i int) int {
	return int(max(math.MinInt32, min(Truncate(c.number(i)), math.MaxInt32)))
}

func (c Call) integerOr(i, otherwise int) int {
	if c.Get(i) == lua.LNil {
		return otherwise
	}
	return c.integer(i)
}

func (c Call) table(i int) *lua.LTable {
	table, ok := c.Get(i).(*lua.LTable)
	c.requireType(ok, i, "table")
	return table
}

// from returns the arguments from i on.
func (c Call) from(i int) (args []lua.LValue) {
	for ; i <= c.GetTop(); i++ {
		args = append(args, c.Get(i))
	}
	return args
}

// invoke calls a function, and returns its first result.
func (c Call) invoke(f lua.LValue, args ...lua.LValue) lua.LValue {
	c.Push(f)
	c.Call(c.Return(args...), 1)
	result := c.Get(-1)
	c.Pop(1)
	return result
}
