package command

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// set returns the set at the key in argument i.
func (c *call) set(i int) value.Set {
	members, _ := load[value.Set](c, i)
	return members
}

// numericSetMax is the size up to which Redis lists a set of integers in numerical order.
const numericSetMax = 512

// listed returns the set's members in reply order. Sets are unordered, but Redis returns small sets
// of integers sorted numerically, and some clients rely on that.
func listed(members value.Set) []string {
	names := slices.Collect(members.All())
	if len(names) <= numericSetMax {
		slices.SortStableFunc(names, func(a, b string) int {
			x, _ := resp.ParseInteger(a)
			y, _ := resp.ParseInteger(b)
			return cmp.Compare(x, y)
		})
	}
	return names
}

func sadd(c *call) resp.Reply {
	old := c.set(1)
	members := old
	for i := 2; c.has(i) && c.mayContinue(); i++ {
		members = members.With(c.args[i])
	}
	return c.resize(1, old, members)
}

func smembers(c *call) resp.Reply  { return setOf(listed(c.set(1))) }
func sisMember(c *call) resp.Reply { return oneIf(c.set(1).Has(c.args[2])) }

func smisMember(c *call) resp.Reply {
	members := c.set(1)
	return gather(c, slices.Values(c.args[2:]), func(member string) resp.Reply { return oneIf(members.Has(member)) })
}

func smove(c *call) resp.Reply {
	if !c.exists(1) {
		return resp.Integer(0)
	}
	source := c.set(1)
	target := c.set(2)
	member := c.args[3]
	if source.Has(member) && c.key(1) != c.key(2) {
		c.update(1, source.Without(member))
		c.resize(2, target, target.With(member))
	}
	return oneIf(source.Has(member))
}

// combineSets combines the sets at the keys args[from:to].
func (c *call) combineSets(op setOperation, from, to int) value.Set {
	var operands []setOperand
	for i := from; i < to; i++ {
		operands = append(operands, setOperand{unscoredSet{c.set(i)}, 1})
	}
	var names []string
	for _, member := range c.combine(op, operands, addScores) {
		names = append(names, member.Name)
	}
	return value.SetOf(names)
}

// scombine implements SUNION, SINTER and SDIFF.
func scombine(op setOperation) commandFunc {
	return func(c *call) resp.Reply { return setOf(listed(c.combineSets(op, 1, len(c.args)))) }
}

func scombineStore(op setOperation) commandFunc {
	return func(c *call) resp.Reply { return c.overwrite(1, c.combineSets(op, 2, len(c.args))) }
}

func sinterCard(c *call) resp.Reply {
	keys := c.atLeast(1, 1, errNoKeyCount)
	if keys > int64(len(c.args)-2) {
		return c.fail(errTooFewKeys)
	}
	options := 2 + int(keys)
	limit := c.cardinalityLimit(options)
	return resp.Integer(atMost(limit, c.combineSets(intersection, 2, options).Len()))
}

// cardinalityLimit reads the options of SINTERCARD or ZINTERCARD from argument i on.
func (c *call) cardinalityLimit(i int) (limit int64) {
	for ; c.word(i) == "limit" && c.has(i+1); i += 2 {
		limit = c.atLeast(i+1, 0, errNegativeLimit)
	}
	c.require(!c.has(i), ErrSyntax)
	return cmp.Or(limit, math.MaxInt64)
}
