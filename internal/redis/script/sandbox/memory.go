package sandbox

import (
	"context"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// These are estimates of what gopher-lua takes, in bytes.
const (
	// TableBytes is the memory of a small table or a closure.
	TableBytes = 768
	// EntryBytes is the memory of an entry of a table, without the text of its key and its value.
	EntryBytes = 128
	// holeBytes is the memory of an unused index below a used one.
	holeBytes = 16
)

// MemoryBytesMax is the most memory that a host may allow a program. With more, an array could outgrow arrayLengthMax.
const MemoryBytesMax = arrayLengthMax * EntryBytes

// arrayLengthMax is the index from which a table keeps its entries in a map.
const arrayLengthMax = 1 << 20

// Gopher-lua has this setting only for the whole process. With its default, t[60000000] = true takes a gigabyte.
func init() { lua.MaxArrayIndex = arrayLengthMax }

// Allocate accounts for memory that the function is about to take. It ends the program if memory or time are used up.
func (c Call) Allocate(bytes int) {
	c.checkTime()
	c.Abort(c.machine.host.Allocate(bytes))
}

// checkTime has to be called in long loops, because gopher-lua looks at the time only between its instructions.
func (c Call) checkTime() {
	if c.Context().Err() != nil {
		c.Abort(context.Cause(c.Context()))
	}
}

// allocateHoles accounts for the unused indexes between the end of an array and a new key.
func (c Call) allocateHoles(key lua.LValue, length int) {
	if index, ok := key.(lua.LNumber); ok && lua.LNumber(length+1) < index && index < arrayLengthMax {
		c.Allocate((int(index) - length) * holeBytes)
	}
}

func (c Call) newTable() *lua.LTable {
	c.Allocate(TableBytes)
	return c.CreateTable(1, 1) // with 0, the first entry would make room for 32
}

// store sets an entry without asking a metatable. Every change of a table that a program makes passes here.
func (c Call) store(table *lua.LTable, key, v lua.LValue) {
	c.checkWritable(table)
	index, isNumber := key.(lua.LNumber)
	switch {
	case key == lua.LNil:
		c.failf("table index is nil")
	case math.IsNaN(float64(index)):
		c.failf("table index is NaN")
	case table.RawGet(key) != lua.LNil:
	case v == lua.LNil:
		return
	default:
		c.Allocate(EntryBytes)
		if isNumber && index > 1 && table.RawGetInt(int(index)-1) == lua.LNil {
			c.allocateHoles(key, table.Len())
		}
	}
	table.RawSet(key, v)
}

func (c Call) checkWritable(table *lua.LTable) {
	if c.machine.frozen[table] {
		refuseChange(c)
	}
}

func refuseChange(c Call) int { return c.failf("Attempt to modify a readonly table") }

// A builder makes a string, and accounts for its memory.
type builder struct {
	call Call
	text strings.Builder
}

func (b *builder) add(text string) {
	b.call.Allocate(len(text))
	b.text.Grow(len(text))
	b.text.WriteString(text)
}

func (b *builder) result() lua.LString { return lua.LString(b.text.String()) }
