package command

import (
	"iter"
	"math"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
)

// A setOperation combines several sets into one. The commands for sets and sorted sets share it.
type setOperation uint8

const (
	union setOperation = iota
	intersection
	difference
)

// combinedMembersMax is the maximum number of members that a union, intersection or difference may
// examine. It bounds the operation's running time.
const combinedMembersMax = 1 << 22

// A scoredSet is a sorted set, or a plain set that is treated as a sorted set.
type scoredSet interface {
	Len() int
	All() iter.Seq[value.ScoredMember]
	Score(name string) (score float64, found bool)
}

// unscoredSet is a set whose members all have the score 1.
type unscoredSet struct{ value.Set }

func (s unscoredSet) Score(name string) (float64, bool) { return 1, s.Has(name) }

func (s unscoredSet) All() iter.Seq[value.ScoredMember] {
	return func(yield func(value.ScoredMember) bool) {
		s.Set.All()(func(name string) bool { return yield(value.ScoredMember{Name: name, Score: 1}) })
	}
}

// A setOperand is one input set of a union, intersection or difference. Its scores are multiplied
// by its weight.
type setOperand struct {
	scoredSet
	weight float64
}

// A scoreAggregator combines the scores of a member that occurs in several input sets. It returns
// the running total updated with score, which may be NaN.
type scoreAggregator func(total, score float64) float64

func addScores(total, score float64) float64 { return storable(total + score) }

func lowestScore(total, score float64) float64 {
	if score < total {
		return storable(score)
	}
	return total
}

func highestScore(total, score float64) float64 { return storable(-lowestScore(-total, -score)) }

// storable returns 0 for NaN and for -0, and any other score as it is.
func storable(score float64) float64 {
	if math.IsNaN(score) || score == 0 {
		return 0
	}
	return score
}

// combine applies op to the operands and returns the resulting members, in no particular order.
func (c *call) combine(op setOperation, operands []setOperand, merge scoreAggregator) []value.ScoredMember {
	if c.failed() {
		return nil
	}
	if op != difference {
		// Start with the smallest set, as Redis does. The order in which scores are added affects their
		// rounding.
		slices.SortStableFunc(operands, func(a, b setOperand) int { return a.Len() - b.Len() })
	}
	work := 0
	for _, o := range operands {
		if op != union {
			o = operands[0] // each operand costs one lookup for each member of the first set
		}
		work += o.Len()
		if work > combinedMembersMax {
			c.fail(OwnRefusal("ERR the sets are too large to combine: name fewer keys at a time"))
			return nil
		}
	}
	switch op {
	case union:
		return c.unite(operands, merge)
	case intersection:
		return c.intersect(operands, merge)
	default:
		return c.subtract(operands)
	}
}

func (c *call) unite(operands []setOperand, merge scoreAggregator) (members []value.ScoredMember) {
	positions := map[string]int{}
	for _, o := range operands {
		for member := range o.All() {
			if !c.mayContinue() {
				return nil
			}
			member.Score = storable(member.Score * o.weight)
			if i, found := positions[member.Name]; found {
				members[i].Score = merge(members[i].Score, member.Score)
			} else {
				positions[member.Name] = len(members)
				members = append(members, member)
			}
		}
	}
	return members
}

func (c *call) intersect(operands []setOperand, merge scoreAggregator) []value.ScoredMember {
	members := c.unite(operands[:1], merge)
	for _, o := range operands[1:] {
		kept := members[:0]
		for _, member := range members {
			if !c.mayContinue() {
				return nil
			}
			if score, found := o.Score(member.Name); found {
				member.Score = merge(member.Score, score*o.weight)
				kept = append(kept, member)
			}
		}
		members = kept
	}
	return members
}

func (c *call) subtract(operands []setOperand) []value.ScoredMember {
	members := slices.Collect(operands[0].All())
	for _, o := range operands[1:] {
		members = slices.DeleteFunc(members, func(member value.ScoredMember) bool {
			if !c.mayContinue() {
				return true
			}
			_, found := o.Score(member.Name)
			return found
		})
	}
	return members
}
