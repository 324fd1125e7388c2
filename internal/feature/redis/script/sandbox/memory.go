package sandbox

import (
	"context"
	"math/bits"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// These constants estimate the memory usage of gopher-lua's data structures, in bytes.
const (
	// TableBytes is the memory of a small table.
	TableBytes = 768
	// EntryBytes is the memory of an entry of a table, without the text of its key and its value.
	EntryBytes = 128
	// objectBytes is the memory of a closure, of a variable that it captures, or of a table without named fields.
	objectBytes = 96
	// elementBytes is the size of one slot in a table's array part, whether used or not.
	elementBytes = 32
)

// Allocate charges the script for memory that the caller is about to allocate. It aborts the script
// if its memory or time limit is exceeded.
func (c Call) Allocate(bytes int) {
	c.checkTime()
	c.Abort(c.machine.host.Allocate(bytes))
	c.machine.unfinishedBytes += bytes
}

// checkTime aborts the script if its time limit has passed. Long loops in Go code must call it,
// because gopher-lua checks only between Lua instructions.
func (c Call) checkTime() {
	if c.Context().Err() != nil {
		c.Abort(context.Cause(c.Context()))
	}
}

// part converts a substring of whole to a Lua string. A substring keeps all of whole in memory, so
// it is copied if its length has fallen below a power of two: 600 of 1000 bytes are shared, but 500
// are copied. So it never pins more than twice its size, yet a script that shortens a string byte
// by byte rarely causes a copy.
func (c Call) part(whole, part string) lua.LString {
	if bits.Len(uint(len(part))) == bits.Len(uint(len(whole))) {
		return lua.LString(part)
	}
	c.Allocate(len(part))
	return lua.LString(strings.Clone(part))
}

func (c Call) newTable() *lua.LTable {
	c.Allocate(TableBytes)
	return c.CreateTable(1, 1) // with 0, the first entry would allocate space for 32
}

func (c Call) checkWritable(table *lua.LTable) {
	if c.machine.frozen[table] {
		refuseChange(c)
	}
}

func refuseChange(c Call) int { return c.failf("Attempt to modify a readonly table") }

// meteredBuilder makes a string, and accounts for its memory.
type meteredBuilder struct {
	call Call
	text strings.Builder
}

func (b *meteredBuilder) add(text string) {
	b.call.Allocate(len(text))
	b.text.Grow(len(text))
	b.text.WriteString(text)
}

func (b *meteredBuilder) result() lua.LString { return lua.LString(b.text.String()) }
