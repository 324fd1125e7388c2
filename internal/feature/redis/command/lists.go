package command

import (
	"iter"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// list returns the list at the key in argument i.
func (c *call) list(i int) value.List {
	list, _ := load[value.List](c, i)
	return list
}

// pushElements adds elements to the list at the key in argument i, and replies with its length.
func (c *call) pushElements(i int, to collectionEnd, elements []string) resp.Reply {
	list := c.list(i)
	for n := 0; n < len(elements) && c.mayContinue(); n++ {
		list = list.Insert(to.position(0, list.Len()+1), elements[n])
	}
	c.update(i, list)
	return resp.Integer(list.Len())
}

// popElements removes up to count elements from the list at the key in argument i.
func (c *call) popElements(i int, from collectionEnd, count int64) []string {
	list := c.list(i)
	n := atMost(count, list.Len())
	first := min(from.position(0, list.Len()), list.Len()-n)
	popped := slices.Collect(c.fromEnd(list, from, n))
	if n > 0 {
		c.update(i, list.Cut(first, first+n))
	}
	return popped
}

// fromEnd yields n elements of a list, beginning at one end. It stops if the call fails.
func (c *call) fromEnd(list value.List, from collectionEnd, n int) iter.Seq[string] {
	elements := list.Between(0, n)
	if from == back {
		elements = list.Backward(list.Len()-n, list.Len())
	}
	return func(yield func(string) bool) {
		elements(func(element string) bool { return c.mayContinue() && yield(element) })
	}
}

func push(to collectionEnd) commandFunc {
	return func(c *call) resp.Reply { return c.pushElements(1, to, c.args[2:]) }
}

func pushIfExists(to collectionEnd) commandFunc {
	return func(c *call) resp.Reply {
		if !c.exists(1) {
			return resp.Integer(0)
		}
		return c.pushElements(1, to, c.args[2:])
	}
}

func pop(from collectionEnd) commandFunc {
	return func(c *call) resp.Reply {
		c.requireArity(!c.has(3))
		count := c.popCount()
		if !c.exists(1) {
			return c.oneUnlessCounted(resp.NullArray())
		}
		return c.oneUnlessCounted(resp.Bulks(c.popElements(1, from, count)))
	}
}

func lmpop(c *call) resp.Reply {
	keys, from, count := c.multiPop("left", "right")
	for i := 2; i < 2+keys; i++ {
		if c.exists(i) {
			return resp.Array(resp.Bulk(c.args[i]), resp.Bulks(c.popElements(i, from, count)))
		}
	}
	return resp.NullArray()
}

func lmove(c *call) resp.Reply {
	return c.moveElement(c.end(3, "left", "right"), c.end(4, "left", "right"))
}
func rpopLpush(c *call) resp.Reply { return c.moveElement(back, front) }

func (c *call) moveElement(from, to collectionEnd) resp.Reply {
	source := c.list(1)
	if source.Len() == 0 {
		return resp.Null()
	}
	element := source.At(from.position(0, source.Len()))
	// Push before popping. If source and destination are the same one-element list, popping first would
	// delete the key and lose its expiry.
	c.pushElements(2, to, []string{element})
	c.popElements(1, from, 1)
	return resp.Bulk(element)
}

// index parses argument 2 as an index into list, and reports whether it is in range.
func (c *call) index(list value.List) (position int, found bool) {
	n := c.integer(2)
	from, to := span(n, n, list.Len())
	return from, from < to
}

func lindex(c *call) resp.Reply {
	if list := c.list(1); list.Len() > 0 {
		if i, found := c.index(list); found {
			return resp.Bulk(list.At(i))
		}
	}
	return resp.Null()
}

func lset(c *call) resp.Reply {
	list := c.list(1)
	c.require(list.Len() > 0, errNoKey)
	i, found := c.index(list)
	if !found {
		return c.fail(Refusal("ERR index out of range"))
	}
	c.update(1, list.Remove(i).Insert(i, c.args[3]))
	return resp.OK()
}

func lrange(c *call) resp.Reply {
	first := c.integer(2)
	last := c.integer(3)
	list := c.list(1)
	return resp.Bulks(slices.Collect(list.Between(span(first, last, list.Len()))))
}

func ltrim(c *call) resp.Reply {
	first := c.integer(2)
	last := c.integer(3)
	list := c.list(1)
	from, to := span(first, last, list.Len())
	c.update(1, list.Cut(to, list.Len()).Cut(0, from))
	return resp.OK()
}
