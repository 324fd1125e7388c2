package term

import (
	"fmt"
	"slices"
	"strings"
)

// Union matches the terms that any of its conditions matches. The conditions are sorted by the
// ranges of index entries that they scan, and any two ranges are either equal or disjoint. An empty
// Union is like the zero Condition, and matches all terms.
type Union []Condition

// OneOf returns a Union that matches any of the given texts, as by [Equal]. Order and duplicates
// don't matter.
func OneOf(texts []string) Union {
	u := make(Union, 0, len(texts))
	for _, text := range slices.Compact(slices.Sorted(slices.Values(texts))) {
		u = append(u, Equal(text))
	}
	slices.SortStableFunc(u, func(a, b Condition) int { return strings.Compare(a.Entries().From, b.Entries().From) })
	return u
}

func (u Union) conditions() []Condition {
	if len(u) == 0 {
		return []Condition{{}}
	}
	return u
}

// Split returns a Union for each range of entries that a query has to scan, in order. Conditions
// that share a range stay together, such as those for 34 and 34.0, so that no entry is found twice.
func (u Union) Split() (parts []Union) {
	for _, c := range u.conditions() {
		if last := len(parts) - 1; last >= 0 && parts[last][0].Entries() == c.Entries() {
			parts[last] = append(parts[last], c)
		} else {
			parts = append(parts, Union{c})
		}
	}
	return parts
}

// Wants reports whether [Condition.Wants] is true for any of the conditions.
func (u Union) Wants(t Term, at SortCode) bool {
	return slices.ContainsFunc(u.conditions(), func(c Condition) bool { return c.Wants(t, at) })
}

// Find returns the first term of the values that an index lists under the given SortCode, and for
// which [Union.Wants] is true.
func (u Union) Find(values Values, index string, at SortCode) (Term, bool) {
	for code, t := range values.entries(index) {
		if code == at && u.Wants(t, at.Last()) {
			return t, true
		}
	}
	return Term{}, false
}

// String returns a text that identifies u. Its format must not change, because query cursors
// contain its hash and pass between members of different releases.
func (u Union) String() string {
	var text []byte
	for _, c := range u.conditions() {
		text = fmt.Appendf(text, "{%q %q %q}", c.numbers, c.texts, c.spelling)
	}
	return string(text)
}
