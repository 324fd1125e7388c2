package value

import (
	"iter"
	"slices"
)

// A Set is distinct strings.
type Set struct {
	members List // ascending
}

// SetOf returns the set of some members, which may repeat. It overwrites the slice.
func SetOf(members []string) Set {
	slices.Sort(members)
	return Set{ListOf(slices.Compact(members))}
}

// Type implements [Value].
func (Set) Type() Type { return TypeSet }

// Len implements [Value].
func (s Set) Len() int { return s.members.Len() }

// Size implements [Value].
func (s Set) Size() int { return s.members.Size() }

// At returns the member at a position of the ascending order.
func (s Set) At(i int) string { return s.members.At(i) }

// All yields the members in ascending order.
func (s Set) All() iter.Seq[string] { return s.members.All() }

// Has reports whether the set has a member.
func (s Set) Has(member string) bool {
	_, found := s.find(member)
	return found
}

// With returns the set with a member.
func (s Set) With(member string) Set {
	if i, found := s.find(member); !found {
		s.members = s.members.Insert(i, member)
	}
	return s
}

// Without returns the set without a member.
func (s Set) Without(member string) Set {
	if i, found := s.find(member); found {
		s.members = s.members.Remove(i)
	}
	return s
}

func (s Set) find(member string) (position int, found bool) {
	position, first := s.members.elements.search(func(m string) bool { return m >= member })
	return position, first != nil && *first == member
}

func (s Set) appendContent(buf []byte) []byte { return s.members.appendContent(buf) }

func (d *decoder) set() Set {
	var members []string
	for d.more() {
		members = append(members, d.name())
	}
	return Set{ListOf(members)}
}
