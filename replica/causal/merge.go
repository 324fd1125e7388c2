package causal

import "slices"

// Outcome says which side of a merge had writes that the other lacked. That depends on dots and
// contexts, and not on whether the siblings' values are inline or stored separately
// (Sibling.Apart).
type Outcome uint8

// The outcomes of MergeOutcome(a, b).
const (
	// Unchanged means that the first object already includes all writes of the second. The result is
	// the first object, with any omitted values (Sibling.Apart) filled in from the second.
	Unchanged Outcome = iota
	// Replaced means that the second object includes all writes of the first, and more. The result is
	// the second object itself.
	Replaced
	// Merged means that each object has something that the other lacks. That includes the case where
	// the second object is newer, but omits a value (Sibling.Apart) that the first one contains.
	Merged
)

// Merge combines two versions of an object. A sibling of one side survives if the other side has it
// too, or has not seen it. These are dotted version vector sets (Almeida et al., "Scalable and
// Accurate Causality Tracking for Eventually Consistent Stores", DAIS 2014).
//
// Merge is associative, commutative and idempotent. It drops a sibling only if a write replaced it. Two
// siblings of the same request both stay: see Fold.
func Merge(a, b Object) Object {
	o, _ := MergeOutcome(a, b)
	return o
}

// MergeOutcome is like Merge, but also returns the outcome. The result may share memory with a and b. If
// only one side omits a value (Sibling.Apart), the value of the other side is taken.
func MergeOutcome(a, b Object) (Object, Outcome) {
	if areRegisters(a, b) {
		return mergeRegisters(a, b)
	}
	var lostA, lostB int     // siblings that the other side knows to be replaced
	var onlyA, onlyB int     // survivors that only one side has
	var both int             // survivors that both sides have
	var valuesA, valuesB int // survivors on both sides whose value only a, or only b, has
	spent := joinSpent(a.Spent, b.Spent)
	// Remember the request id of each exactly-once sibling that this merge drops, so that retries
	// of its write are dropped too. The other side's Object.Spent may lack the id, because a
	// replica can overwrite a sibling without ever having stored it.
	replaced := func(s *Sibling) {
		if s.Once {
			spent = spend(slices.Clone(spent), s)
		}
	}
	pairs(a.Siblings, b.Siblings, func(x, y *Sibling) {
		switch {
		case y == nil && b.Context.Covers(x.Dot):
			lostA++
			replaced(x)
		case y == nil:
			onlyA++
		case x == nil && a.Context.Covers(y.Dot):
			lostB++
			replaced(y)
		case x == nil:
			onlyB++
		default:
			both++
			if !x.Apart && y.Apart {
				valuesA++
			} else if x.Apart && !y.Apart {
				valuesB++
			}
		}
	})
	outcome := Merged
	switch {
	case lostA == 0 && onlyB == 0 && a.Context.Dominates(b.Context) && slices.Equal(spent, a.Spent):
		if valuesB == 0 {
			return a, Unchanged
		}
		outcome = Unchanged
	case lostB == 0 && onlyA == 0 && valuesA == 0 && b.Context.Dominates(a.Context) && slices.Equal(spent, b.Spent):
		return b, Replaced
	}
	out := Object{Context: a.Context.Join(b.Context), Spent: spent}
	if n := onlyA + onlyB + both; n > 0 {
		out.Siblings = make([]Sibling, 0, n)
	}
	pairs(a.Siblings, b.Siblings, func(x, y *Sibling) {
		switch {
		case y == nil && b.Context.Covers(x.Dot), x == nil && a.Context.Covers(y.Dot):
		case x == nil || (y != nil && x.Apart):
			out.Siblings = append(out.Siblings, *y)
		default:
			out.Siblings = append(out.Siblings, *x)
		}
	})
	return out.withoutVoid(), outcome
}

// pairs walks two sorted sibling lists in dot order, and calls the function once for each dot. It
// passes nil for a list that lacks the dot.
func pairs(a, b []Sibling, do func(x, y *Sibling)) {
	i, j := 0, 0
	for i < len(a) && j < len(b) {
		switch c := a[i].Dot.Compare(b[j].Dot); {
		case c < 0:
			do(&a[i], nil)
			i++
		case c > 0:
			do(nil, &b[j])
			j++
		default:
			do(&a[i], &b[j])
			i++
			j++
		}
	}
	for ; i < len(a); i++ {
		do(&a[i], nil)
	}
	for ; j < len(b); j++ {
		do(nil, &b[j])
	}
}
