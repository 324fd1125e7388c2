package sandbox

import (
	"iter"
	"sort"

	lua "github.com/yuin/gopher-lua"
)

var tableFunctions = Functions{
	"concat":   joinElements,
	"foreach":  forEach(Entries),
	"foreachi": forEach(elements),
	"getn":     func(c Call) int { return c.Return(lua.LNumber(c.table(1).Len())) },
	"insert":   insertElement,
	"maxn":     highestIndex,
	"remove":   removeElement,
	"sort":     sortElements,
}

// elements yields the indexes and values of an array.
func elements(table *lua.LTable) iter.Seq2[lua.LValue, lua.LValue] {
	return func(yield func(index, v lua.LValue) bool) {
		for i := range table.Len() {
			if !yield(lua.LNumber(i+1), table.RawGetInt(i+1)) {
				return
			}
		}
	}
}

func forEach(visit func(*lua.LTable) iter.Seq2[lua.LValue, lua.LValue]) Function {
	return func(c Call) int {
		for key, v := range visit(c.table(1)) {
			c.checkTime()
			if result := c.invoke(c.Get(2), key, v); result != lua.LNil {
				return c.Return(result)
			}
		}
		return 0
	}
}

func joinElements(c Call) int {
	table, separator := c.table(1), c.textOr(2, "")
	out := meteredBuilder{call: c}
	for i, last := c.integerOr(3, 1), c.integerOr(4, table.Len()); i <= last; i++ {
		element := load(table, lua.LNumber(i))
		text, ok := ToText(element)
		if !ok {
			c.failf("invalid value (%s) at index %d in table for 'concat'", element.Type(), i)
		}
		out.add(text)
		if i < last {
			out.add(separator)
		}
	}
	return c.Return(out.result())
}

func highestIndex(c Call) int {
	var highest lua.LNumber
	for key := range Entries(c.table(1)) {
		index, _ := key.(lua.LNumber)
		highest = max(highest, index)
	}
	return c.Return(highest)
}

func insertElement(c Call) int {
	table := c.table(1)
	length := table.Len()
	index := length + 1
	switch c.GetTop() {
	case 2:
	case 3:
		index = c.integer(2)
	default:
		c.failf("wrong number of arguments to 'insert'")
	}
	if 1 <= index && index <= length {
		// Only c.store may grow the array: it accounts for the memory, and maintains the invariant
		// in entries.go. The Remove and Insert that follow leave its length unchanged.
		c.store(table, lua.LNumber(length+1), table.RawGetInt(length))
		table.Remove(length)
		table.Insert(index, c.Get(-1))
	} else {
		c.store(table, lua.LNumber(index), c.Get(-1))
	}
	return 0
}

// removeElement implements table.remove. It needs no check for read-only tables, because they have
// no array elements.
func removeElement(c Call) int {
	table := c.table(1)
	index := c.integerOr(2, table.Len())
	if index < 1 || index > table.Len() {
		return 0
	}
	return c.Return(table.Remove(index))
}

func sortElements(c Call) int {
	table, order := c.table(1), c.Get(2)
	c.requireType(order == lua.LNil || order.Type() == lua.LTFunction, 2, "function")
	c.Allocate(table.Len() * elementBytes)
	sorted := make([]lua.LValue, 0, table.Len())
	for _, v := range elements(table) {
		sorted = append(sorted, v)
	}
	sort.Slice(sorted, func(i, j int) bool {
		c.checkTime()
		if order == lua.LNil {
			return c.LessThan(sorted[i], sorted[j])
		}
		return lua.LVAsBool(c.invoke(order, sorted[i], sorted[j]))
	})
	for i, v := range sorted {
		c.store(table, lua.LNumber(i+1), v)
	}
	return 0
}
