package command

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

var aggregates = map[string]scoreAggregator{"sum": addScores, "min": lowestScore, "max": highestScore}

// operands reads a key count from argument i, and returns the sets and sorted sets at the keys that
// follow it. next is the index of the argument after the keys.
func (c *call) operands(i int) (operands []setOperand, next int) {
	count := c.integer(i)
	if count < 1 {
		c.fail(refusalf("ERR at least 1 input key is needed for '%s' command", c.row.Name))
	}
	c.require(count < int64(len(c.args)-i), ErrSyntax)
	for next = i + 1; int64(len(operands)) < count && !c.failed(); next++ {
		if members, ok := c.entry(c.key(next)).Value.(value.Set); ok {
			operands = append(operands, setOperand{unscoredSet{members}, 1})
		} else {
			operands = append(operands, setOperand{c.sortedSet(next), 1})
		}
	}
	return operands, next
}

// combineSorted combines the keys that follow the key count in argument i, according to the options
// after them.
func (c *call) combineSorted(op setOperation, i int) (result value.SortedSet, withScores bool) {
	operands, i := c.operands(i)
	merge := addScores
	for ; c.has(i); i++ {
		switch word := c.word(i); {
		case word == "weights" && op != difference && c.has(i+len(operands)):
			for j := range operands {
				i++
				operands[j].weight = c.double(i, "ERR weight value is not a float")
			}
		case word == "aggregate" && op != difference:
			i++
			merge = aggregates[c.word(i)]
			c.require(merge != nil, ErrSyntax)
		case word == "withscores" && !c.row.Is(Write):
			withScores = true
		default:
			c.fail(ErrSyntax)
		}
	}
	return value.SortedSetOf(c.combine(op, operands, merge)), withScores
}

// zcombine implements ZUNION, ZINTER and ZDIFF.
func zcombine(op setOperation) commandFunc {
	return func(c *call) resp.Reply {
		result, withScores := c.combineSorted(op, 1)
		return membersReply(slices.Collect(result.All()), withScores)
	}
}

func zcombineStore(op setOperation) commandFunc {
	return func(c *call) resp.Reply {
		result, _ := c.combineSorted(op, 2)
		return c.overwrite(1, result)
	}
}

func zinterCard(c *call) resp.Reply {
	operands, options := c.operands(1)
	limit := c.cardinalityLimit(options)
	return resp.Integer(atMost(limit, len(c.combine(intersection, operands, addScores))))
}
