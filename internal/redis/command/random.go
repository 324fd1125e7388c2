package command

import (
	"math"

	"github.com/ringd/ringd/internal/format/resp"
)

// repeatsMax bounds a sample with repetitions, which may be larger than its collection.
const repeatsMax = 1 << 18

// sample returns count distinct elements of a collection at random, or all if it has fewer. For a negative count, it
// returns exactly that many, which may repeat.
func sample[T any](c *call, count int64, length int, at func(int) T) []T {
	if length > 0 && count < -repeatsMax {
		c.fail(errReplySize)
	}
	if length == 0 || c.failed() {
		return nil
	}
	var chosen []T
	for range -count {
		chosen = append(chosen, at(c.Random().IntN(length)))
	}
	// These are the first steps of a Fisher-Yates shuffle of the positions. Position i holds i + shift[i].
	shift := map[int]int{}
	for i := 0; i < atMost(count, length) && c.goesOn(); i++ {
		j := i + c.Random().IntN(length-i)
		chosen = append(chosen, at(j+shift[j]))
		shift[j] = i + shift[i] - j
	}
	return chosen
}

// sampleOptions reads the count of HRANDFIELD or ZRANDMEMBER, and the option that asks for pairs.
func (c *call) sampleOptions(option string) (count int64, pairs bool) {
	if !c.has(2) {
		return 1, false
	}
	count, pairs = c.negatable(2), c.has(3)
	c.require(!pairs || c.word(3) == option && !c.has(4), ErrSyntax)
	c.require(!pairs || max(count, -count) <= math.MaxInt64/2, "ERR value is out of range")
	return count, pairs
}

// oneUnlessCounted returns all of an aggregate if the command has a count, and otherwise its only element or null.
func (c *call) oneUnlessCounted(all resp.Reply) resp.Reply {
	switch {
	case c.has(2):
		return all
	case len(all.Elements) == 0:
		return resp.Null()
	}
	return all.Elements[0]
}

// popCount returns the count of a pop.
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
	fields := sample(c, count, hash.Len(), hash.At)
	if withValues {
		return resp.Pairs(namesAndValues(fields)...)
	}
	return c.oneUnlessCounted(arrayOf(fields, fieldName))
}

func zrandMember(c *call) resp.Reply {
	count, withScores := c.sampleOptions("withscores")
	sorted := c.sortedSet(1)
	return c.oneUnlessCounted(membersReply(sample(c, count, sorted.Len(), sorted.At), withScores))
}

func srandMember(c *call) resp.Reply {
	c.require(!c.has(3), ErrSyntax)
	count, _ := c.sampleOptions("")
	members := c.set(1)
	return c.oneUnlessCounted(resp.Bulks(sample(c, count, members.Len(), members.At)))
}

func spop(c *call) resp.Reply {
	count, old := c.popCount(), c.set(1)
	popped, rest := sample(c, count, old.Len(), old.At), old
	for i := 0; i < len(popped) && c.goesOn(); i++ {
		rest = rest.Without(popped[i])
	}
	c.resize(1, old, rest)
	return c.oneUnlessCounted(setOf(popped))
}
