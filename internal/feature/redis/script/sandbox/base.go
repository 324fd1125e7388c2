package sandbox

import (
	"errors"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

var baseFunctions = Functions{
	"assert": assert,
	// A no-op: scripts must not trigger Go's garbage collector.
	"collectgarbage": func(c Call) int { return c.Return(lua.LNumber(0)) },
	"error":          raise,
	"getmetatable":   func(c Call) int { return c.Return(c.GetMetatable(c.any(1))) },
	"ipairs":         func(c Call) int { return c.Return(c.GetGlobal(nextIndexName), c.table(1), lua.LNumber(0)) },
	"next":           next,
	"pairs":          func(c Call) int { return c.Return(c.GetGlobal("next"), c.table(1), lua.LNil) },
	"pcall":          pcall,
	"rawequal":       func(c Call) int { return c.Return(lua.LBool(c.any(1) == c.any(2))) },
	"rawget":         func(c Call) int { return c.Return(load(c.table(1), c.any(2))) },
	"rawset":         rawSet,
	"select":         selectArguments,
	"setmetatable":   setMetatable,
	"tonumber":       convertToNumber,
	"tostring":       convertToString,
	"type":           func(c Call) int { return c.Return(lua.LString(c.any(1).Type().String())) },
	"unpack":         unpack,
	"xpcall":         xpcall,
	nextIndexName:    nextIndex,
}

const nextIndexName = "(next index)"

func missingGlobal(c Call) int {
	return c.failf("Script attempted to access nonexistent global variable '%s'", c.text(2))
}

func assert(c Call) int {
	if lua.LVIsFalse(c.any(1)) {
		c.failf("%s", c.textOr(2, "assertion failed!"))
	}
	return c.GetTop()
}

func raise(c Call) int {
	level := c.integerOr(2, 1)
	if text, ok := ToText(c.Get(1)); ok && level > 0 {
		return c.Raise(lua.LString(c.position(level) + text))
	}
	return c.Raise(c.Get(1))
}

// try calls f in protected mode, as Lua's pcall does. The Lua results are true followed by f's
// results or, if f raises an error e, false followed by handle(e).
func (c Call) try(f lua.LValue, args []lua.LValue, handle func(lua.LValue) lua.LValue) int {
	if len(c.machine.running) >= protectedCallsMax {
		return c.failf("stack overflow")
	}
	results, err := c.machine.protect(c.Context(), f, args)
	if failure, ok := errors.AsType[*Failure](err); ok {
		c.Allocate(len(failure.Error()))
		return c.Return(lua.LFalse, handle(failure.Value))
	}
	c.Abort(err)
	return c.Return(lua.LTrue) + c.Return(results...)
}

// pcall implements Redis' variant of pcall, which unwraps an error of the form {err = text} to its
// text.
func pcall(c Call) int {
	return c.try(c.any(1), c.from(2), func(raised lua.LValue) lua.LValue {
		if table, ok := raised.(*lua.LTable); ok && lua.LVCanConvToString(table.RawGetString("err")) {
			return table.RawGetString("err")
		}
		return raised
	})
}

func xpcall(c Call) int {
	handler := c.any(2)
	return c.try(c.Get(1), nil, func(raised lua.LValue) lua.LValue { return c.invoke(handler, raised) })
}

func next(c Call) int {
	key, v := c.table(1).Next(c.Get(2))
	if key == lua.LNil {
		return c.Return(key)
	}
	return c.Return(key, v)
}

func nextIndex(c Call) int {
	index := c.integer(2) + 1
	if v := c.table(1).RawGetInt(index); v != lua.LNil {
		return c.Return(lua.LNumber(index), v)
	}
	return 0
}

func rawSet(c Call) int {
	c.store(c.table(1), c.any(2), c.any(3))
	return c.Return(c.Get(1))
}

func setMetatable(c Call) int {
	table, metatable := c.table(1), c.Get(2)
	c.require(metatable == lua.LNil || metatable.Type() == lua.LTTable, 2, "nil or table expected")
	c.checkWritable(table)
	if c.GetMetaField(table, "__metatable") != lua.LNil {
		c.failf("cannot change a protected metatable")
	}
	table.Metatable = metatable
	return c.Return(table)
}

func selectArguments(c Call) int {
	if c.Get(1) == lua.LString("#") {
		return c.Return(lua.LNumber(c.GetTop() - 1))
	}
	first := c.integer(1)
	if first < 0 {
		first += c.GetTop()
	}
	c.require(first >= 1, 1, "index out of range")
	return max(0, c.GetTop()-first)
}

func convertToNumber(c Call) int {
	base := c.integerOr(2, 10)
	c.require(2 <= base && base <= 36, 2, "base out of range")
	f, ok := ToNumber(c.any(1))
	if base != 10 {
		digits := strings.Trim(c.text(1), spaces)
		if base == 16 {
			digits = strings.TrimPrefix(strings.ToLower(digits), "0x")
		}
		n, err := strconv.ParseUint(digits, base, 64)
		f, ok = float64(n), !errors.Is(err, strconv.ErrSyntax)
	}
	if !ok {
		return c.Return(lua.LNil)
	}
	return c.Return(lua.LNumber(f))
}

func convertToString(c Call) int {
	if method := c.GetMetaField(c.any(1), "__tostring"); method != lua.LNil {
		return c.Return(c.invoke(method, c.Get(1)))
	}
	return c.Return(lua.LString(describe(c.Get(1))))
}

func unpack(c Call) int {
	table := c.table(1)
	first, last := c.integerOr(2, 1), c.integerOr(3, table.Len())
	if last-first >= resultsMax {
		c.failf("too many results to unpack")
	}
	for i := first; i <= last; i++ {
		c.Push(load(table, lua.LNumber(i)))
	}
	return max(0, last-first+1)
}
