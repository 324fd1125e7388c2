package sandbox

import (
	lua "github.com/yuin/gopher-lua"
)

// These are the names of the hooks: global functions whose calls the rewriter inserts into scripts.
// The parentheses prevent collisions with Lua identifiers.
const (
	hookAssign = "(assign)"
	hookBound  = "(bound)"
	hookConcat = "(concat)"
	hookIndex  = "(index)"
	hookKey    = "(key)"
	hookMade   = "(made)"
	hookValues = "(values)"
	hookTable  = "(table)"
)

var hooks = Functions{
	hookAssign: assign,
	hookBound:  loopBound,
	hookConcat: concatenate,
	hookIndex:  func(c Call) int { return c.Return(c.index(c.Get(1), c.Get(2))) },
	hookKey:    constructorKey,
	hookMade:   countNewObject,
	hookValues: func(c Call) int { return c.GetTop() },
	hookTable:  func(c Call) int { return c.Return(c.newTable()) },
}

// index evaluates the Lua expression object[key], following __index metamethods.
func (c Call) index(object, key lua.LValue) lua.LValue {
	for range lua.MaxTableGetLoop {
		table, ok := object.(*lua.LTable)
		if !ok {
			return c.GetTable(object, key)
		}
		if v := load(table, key); v != lua.LNil {
			return v
		}
		switch object = c.GetMetaField(table, "__index"); object.Type() {
		case lua.LTNil:
			return lua.LNil
		case lua.LTFunction:
			return c.invoke(object, table, key)
		}
	}
	c.failf("loop in gettable")
	return lua.LNil
}

// assign implements the Lua statement object[key] = v, following __newindex metamethods.
func assign(c Call) int {
	object := c.Get(1)
	key := c.Get(2)
	v := c.Get(3)
	for range lua.MaxTableGetLoop {
		table, ok := object.(*lua.LTable)
		if !ok {
			return c.failf("attempt to index a %s value", object.Type())
		}
		switch object = c.GetMetaField(table, "__newindex"); {
		case object == lua.LNil || load(table, key) != lua.LNil:
			c.store(table, key, v)
			return 0
		case object.Type() == lua.LTFunction:
			c.invoke(object, table, key, v)
			return 0
		}
	}
	return c.failf("loop in settable")
}

// loopBound converts a bound of a numeric for loop to a number, so that strings work, as in "for i
// = 1, ARGV[1]".
func loopBound(c Call) int {
	if f, ok := ToNumber(c.Get(1)); ok {
		return c.Return(lua.LNumber(f))
	}
	return c.failf("'for' %s must be a number", c.Get(2))
}

// concatenate implements the Lua expression a .. b .. c, which is right-associative.
func concatenate(c Call) int {
	operands := c.from(1)
	for last := len(operands) - 1; last > 0; last = len(operands) - 1 {
		first := len(operands) // start of the trailing run of strings and numbers
		for first > 0 && lua.LVCanConvToString(operands[first-1]) {
			first--
		}
		if first < last {
			operands = append(operands[:first], c.join(operands[first:]))
		} else {
			operands = append(operands[:last-1], c.concatenateObjects(operands[last-1], operands[last]))
		}
	}
	return c.Return(operands...)
}

func (c Call) concatenateObjects(left, right lua.LValue) lua.LValue {
	for _, operand := range []lua.LValue{left, right} {
		if method := c.GetMetaField(operand, "__concat"); method != lua.LNil {
			return c.invoke(method, left, right)
		}
	}
	if lua.LVCanConvToString(left) {
		left = right
	}
	c.failf("attempt to concatenate a %s value", left.Type())
	return lua.LNil
}

// A deferredIndex wraps a large integer key in a table constructor, so that gopher-lua does not
// grow the array for it. Once the table is built, storeHeld stores the entry under the real key.
type deferredIndex struct{ lua.LNumber }

// constructorKey is called for each computed key in a table constructor {[key] = v}. It wraps a
// large integer in a deferredIndex, and returns other keys unchanged.
func constructorKey(c Call) int {
	if farIndex(c.Get(1)) {
		return c.Return(deferredIndex{c.ToNumber(1)})
	}
	return c.Return(c.Get(1))
}

// countNewObject charges the script for the memory of a new closure or table (argument 1), and
// returns that object. For a table, argument 2 is the number of fields with explicit keys.
func countNewObject(c Call) int {
	switch v := c.Get(1).(type) {
	case *lua.LTable:
		c.Allocate(objectBytes + v.Len()*elementBytes)
		if keyed := c.integerOr(2, 0); keyed > 0 {
			c.Allocate(TableBytes + keyed*EntryBytes)
			c.storeHeld(v)
		}
	case *lua.LFunction:
		c.Allocate((1 + len(v.Upvalues)) * objectBytes)
	}
	return c.Return(c.Get(1))
}

func (c Call) storeHeld(table *lua.LTable) {
	for key, v := range Entries(table) {
		if held, ok := key.(deferredIndex); ok {
			table.RawSetH(held, lua.LNil)
			c.store(table, held.LNumber, v)
		}
	}
}
