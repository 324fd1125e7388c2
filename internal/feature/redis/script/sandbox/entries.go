package sandbox

import (
	"iter"
	"math"
	"reflect"

	lua "github.com/yuin/gopher-lua"
)

// Gopher-lua keeps every positive integer key of a table in an array, so t[900000] = true would
// take 14 MB. The functions of this file put a key that is far beyond the end of the array into the
// table's map instead. Gopher-lua does not look for it there, so a program reads and writes such
// keys through hooks.
//
// Invariant: every array index that is stored in a table's map part is greater than both gapMax and
// the length of the array part plus 1. Gopher-lua's Len and Next rely on the second condition.

// gapMax is how far beyond the end of a table's array a new index may lie and still be stored in
// the array.
const gapMax = 32

// farIndex reports whether key is an array index above gapMax. Such a key may be stored in either
// the array part or the map part of a table.
func farIndex(key lua.LValue) bool {
	index, ok := arrayIndex(key)
	return ok && index > gapMax
}

// arrayIndex returns key as an integer, and reports whether gopher-lua would store it in the
// table's array.
func arrayIndex(key lua.LValue) (index int, ok bool) {
	n, _ := key.(lua.LNumber)
	return int(n), 1 <= n && n < lua.LNumber(lua.MaxArrayIndex) && n == lua.LNumber(int(n))
}

// load returns table[key], ignoring metatables.
func load(table *lua.LTable, key lua.LValue) lua.LValue {
	if v := table.RawGet(key); v != lua.LNil || !farIndex(key) {
		return v
	}
	return table.RawGetH(key)
}

// store sets table[key] = v, ignoring metatables. All table insertions by a script go through
// store.
func (c Call) store(table *lua.LTable, key, v lua.LValue) {
	c.checkWritable(table)
	number, _ := key.(lua.LNumber)
	switch index, isIndex := arrayIndex(key); {
	case key == lua.LNil:
		c.failf("table index is nil")
	case math.IsNaN(float64(number)):
		c.failf("table index is NaN")
	case table.RawGet(key) != lua.LNil:
		table.RawSet(key, v)
		if isIndex && v == lua.LNil {
			trim(table, index)
		}
	case isIndex && table.RawGetH(key) != lua.LNil:
		table.RawSetH(key, v)
	case v == lua.LNil:
	case isIndex:
		c.addAt(table, index, v)
	default:
		c.Allocate(EntryBytes)
		table.RawSetH(key, v)
	}
}

// arrayLength returns the length of the table's array part. Unlike table.Len, it includes trailing
// nils.
func arrayLength(table *lua.LTable) int {
	return reflect.ValueOf(table).Elem().FieldByName("array").Len()
}

// trim removes the slot at index, which was just set to nil, if it ends the table's array part.
// Otherwise a loop of t[#t] = nil would take quadratic time, as table.Len scans trailing nils.
//
// trim does nothing if the table's map part has entries. An iteration may currently be at index,
// and table.Next can't advance from a removed slot to the map part.
func trim(table *lua.LTable, index int) {
	if table.RawGetInt(index+1) == lua.LNil && index == arrayLength(table) {
		if next, _ := table.Next(lua.LNumber(index)); next == lua.LNil {
			table.Remove(index)
		}
	}
}

// addAt adds an entry with an integer key.
func (c Call) addAt(table *lua.LTable, index int, v lua.LValue) {
	length := index - 1 // a lower bound on the array's length
	if length > 0 && table.RawGetInt(length) == lua.LNil {
		length = min(length, arrayLength(table))
	}
	if index > length+gapMax {
		c.Allocate(EntryBytes)
		table.RawSetInt(1, table.RawGetInt(1)) // force the array part to exist, because table.Next requires it
		table.RawSetH(lua.LNumber(index), v)
		return
	}
	c.Allocate((index - length) * elementBytes)
	table.RawSetInt(index, v)
	// Move entries from the map into the array, now that the array covers their indexes.
	for i := length + 1; ; i++ {
		if moved := table.RawGetH(lua.LNumber(i)); moved != lua.LNil {
			table.RawSetH(lua.LNumber(i), lua.LNil)
			table.RawSetInt(i, moved)
		} else if i > index {
			return
		}
	}
}

// Entries yields the keys and values of a table, in an order that is the same in every run.
func Entries(table *lua.LTable) iter.Seq2[lua.LValue, lua.LValue] {
	return func(yield func(key, v lua.LValue) bool) {
		key, v := table.Next(lua.LNil)
		for key != lua.LNil && yield(key, v) {
			key, v = table.Next(key)
		}
	}
}

// highestPosition returns the highest key of a table, or -1 unless all keys are positive integers.
// It also counts the keys.
func highestPosition(table *lua.LTable) (highest float64, count int) {
	for key := range Entries(table) {
		n, _ := key.(lua.LNumber)
		count++
		if highest < 0 || n < 1 || float64(n) != math.Floor(float64(n)) {
			highest = -1
		} else {
			highest = max(highest, float64(n))
		}
	}
	return highest, count
}
