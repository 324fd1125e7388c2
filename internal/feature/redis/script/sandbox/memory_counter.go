package sandbox

import (
	"reflect"

	lua "github.com/yuin/gopher-lua"
)

// HeldBytes returns the memory that the running program still holds. It takes time in proportion to
// the number of its values.
//
// HeldBytes reads gopher-lua's structures by reflection, because they hold more than their methods show:
// the removed keys of a table, the spare capacity of an array, and the registers of all callers.
func (m *Machine) HeldBytes() int {
	m.growing = concatBuffers{} // drop the buffers, which may hold strings that the program no longer uses
	c := memoryCounter{seen: map[uintptr]struct{}{}, bytes: m.unfinishedBytes}
	c.add(reflect.ValueOf(m.globals))
	for _, stack := range m.running {
		c.add(reflect.ValueOf(stack).Elem().FieldByName("reg"))
	}
	for len(c.unvisited) > 0 {
		last := len(c.unvisited) - 1
		v := c.unvisited[last]
		c.unvisited = c.unvisited[:last]
		c.add(v)
	}
	return c.bytes
}

// A memoryCounter adds up the memory that is reachable from a set of values.
type memoryCounter struct {
	bytes int
	seen  map[uintptr]struct{}
	// unvisited is the work list of pointer targets. Recursion could overflow the stack on a long
	// linked list.
	unvisited []reflect.Value
}

// shortTextBytes is the length up to which a string is counted once per reference, because that is
// cheaper than deduplicating it.
const shortTextBytes = 32

var (
	valueType = reflect.TypeFor[lua.LValue]()
	codeType  = reflect.TypeFor[*lua.FunctionProto]()
)

// add counts the memory that v references. It skips compiled code, and interfaces other than
// lua.LValue, which point outside the machine.
func (c *memoryCounter) add(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() <= shortTextBytes || c.isNew(v) {
			c.bytes += v.Len()
		}
	case reflect.Interface:
		if v.Type() == valueType && !v.IsNil() {
			c.bytes += int(v.Elem().Type().Size())
			c.add(v.Elem())
		}
	case reflect.Pointer:
		if !v.IsNil() && v.Type() != codeType && c.isNew(v) {
			c.bytes += int(v.Type().Elem().Size())
			c.unvisited = append(c.unvisited, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			c.add(v.Field(i))
		}
	case reflect.Slice:
		c.bytes += v.Cap() * int(v.Type().Elem().Size())
		for i := range v.Len() {
			c.add(v.Index(i))
		}
	case reflect.Map:
		c.addMap(v)
	}
}

// addMap counts the Go map v and its values. It skips the keys, because a Lua table also holds them
// in a slice, where they are counted.
func (c *memoryCounter) addMap(v reflect.Value) {
	const slotsMin, slotBytes = 8, 48 // slotBytes assumes that a Go map is about two thirds full
	if v.IsNil() {
		return
	}
	c.bytes += max(v.Len(), slotsMin) * slotBytes
	if v.Type().Elem() == valueType {
		for entries := v.MapRange(); entries.Next(); {
			c.add(entries.Value())
		}
	}
}

func (c *memoryCounter) isNew(v reflect.Value) bool {
	before := len(c.seen)
	c.seen[v.Pointer()] = struct{}{}
	return len(c.seen) > before
}
