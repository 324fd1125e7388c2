package command

import (
	"iter"
	"math"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// repeatsMax limits how many elements SRANDMEMBER and similar commands return for a negative count.
// Elements may then repeat, so the collection's size is no bound.
const repeatsMax = 1 << 18

// sample yields min(count, length) distinct random indexes in [0, length). If count is negative, it
// yields exactly -count indexes, which may repeat.
func (c *call) sample(count int64, length int) iter.Seq[int] {
	return func(yield func(int) bool) {
		if length > 0 && count < -repeatsMax {
			c.fail(errReplySize)
		}
		for n := count; n < 0 && length > 0; n++ {
			if !yield(c.Random().IntN(length)) {
				return
			}
		}
		// Run a partial Fisher-Yates shuffle on a virtual array of indexes, whose element i is i +
		// shift[i].
		shift := map[int]int{}
		for i := range atMost(count, length) {
			j := i + c.Random().IntN(length-i)
			if !yield(j + shift[j]) {
				return
			}
			shift[j] = i + shift[i] - j
		}
	}
}

// samplePairs builds the reply of HRANDFIELD or ZRANDMEMBER for the given positions. at(i) returns
// an element's name and its value or score. The latter is included only if the parameter both is
// true.
func (c *call) samplePairs(positions iter.Seq[int], both bool, at func(int) (first, second resp.Reply)) resp.Reply {
	var elements []resp.Reply
	for i := range positions {
		if !c.mayContinue() {
			break
		}
		first, second := at(i)
		if elements = append(elements, c.countReply(first)); both {
			elements = append(elements, c.countReply(second))
		}
	}
	if both {
		return resp.Pairs(elements...)
	}
	return c.oneUnlessCounted(resp.Array(elements...))
}

func (c *call) sampleMembers(count int64, members value.Set) resp.Reply {
	return gather(c, c.sample(count, members.Len()), func(i int) resp.Reply { return resp.Bulk(members.At(i)) })
}

// sampleOptions parses the count argument of HRANDFIELD or ZRANDMEMBER, and reports whether it is
// followed by the given option (WITHVALUES or WITHSCORES).
func (c *call) sampleOptions(option string) (count int64, pairs bool) {
	if !c.has(2) {
		return 1, false
	}
	count, pairs = c.negatable(2), c.has(3)
	if pairs {
		c.require(c.word(3) == option && !c.has(4), ErrSyntax)
		c.require(max(count, -count) <= math.MaxInt64/2, "ERR value is out of range")
	}
	return count, pairs
}

// oneUnlessCounted returns the whole reply if the command has a count argument. Otherwise it
// returns the reply's only element, or null.
func (c *call) oneUnlessCounted(all resp.Reply) resp.Reply {
	switch {
	case c.has(2):
		return all
	case len(all.Elements) == 0:
		return resp.Null()
	}
	return all.Elements[0]
}

// popCount returns the optional count argument of LPOP, SPOP and similar commands. The default is
// 1.
func (c *call) popCount() int64 {
	c.require(!c.has(3), ErrSyntax)
	if !c.has(2) {
		return 1
	}
	return c.atLeast(2, 0, errNegative)
}

func hrandField(c *call) resp.Reply {
	count, withValues := c.sampleOptions("withvalues")
	hash := c.hash()
	return c.samplePairs(c.sample(count, hash.Len()), withValues, func(i int) (_, _ resp.Reply) {
		field := hash.At(i)
		return fieldName(field), fieldValue(field)
	})
}

func zrandMember(c *call) resp.Reply {
	count, withScores := c.sampleOptions("withscores")
	sorted := c.sortedSet(1)
	return c.samplePairs(c.sample(count, sorted.Len()), withScores, func(i int) (_, _ resp.Reply) {
		member := sorted.At(i)
		return resp.Bulk(member.Name), resp.Double(member.Score)
	})
}

func srandMember(c *call) resp.Reply {
	c.require(!c.has(3), ErrSyntax)
	count, _ := c.sampleOptions("")
	return c.oneUnlessCounted(c.sampleMembers(count, c.set(1)))
}

func spop(c *call) resp.Reply {
	count, old := c.popCount(), c.set(1)
	popped, rest := c.sampleMembers(count, old).Elements, old
	for i := 0; i < len(popped) && c.mayContinue(); i++ {
		rest = rest.Without(popped[i].Text)
	}
	c.resize(1, old, rest)
	return c.oneUnlessCounted(resp.Set(popped...))
}
