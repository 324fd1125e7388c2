package value

import (
	"iter"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A Set is a set of distinct strings. Their order is that of a [paged.Map].
type Set struct {
	members paged.Map // members are the map's keys; Item.Data is empty
}

// SetOf returns a set of the given members, ignoring duplicates. It modifies the slice.
func SetOf(members []string) Set {
	slices.Sort(members)
	members = slices.Compact(members)
	return Set{paged.MapOf(paged.SeqOf(len(members), func(i int) paged.Item { return paged.Item{Key: members[i]} }))}
}

// Type implements [Value].
func (Set) Type() Type { return TypeSet }

// Len implements [Value].
func (s Set) Len() int { return s.members.Len() }

// Size implements [Value]. It subtracts one byte per member, which paged.Map counts for the empty
// Item.Data but the inline encoding omits.
func (s Set) Size() int { return headerBytes + s.members.Bytes() - s.Len() }

// At returns the i'th member.
func (s Set) At(i int) string { return s.members.At(i).Key }

// All yields the members.
func (s Set) All() iter.Seq[string] { return s.From(0) }

// From yields the members that hash to at least the given value, or all members if s is not paged.
// See [paged.Map.From].
func (s Set) From(hash uint32) iter.Seq[string] {
	return each(s.members.From(hash), func(item paged.Item) string { return item.Key })
}

// Has reports whether member is in the set.
func (s Set) Has(member string) bool {
	_, found := s.members.Get(member)
	return found
}

// With returns a copy of s with member added.
func (s Set) With(member string) Set {
	if s.Has(member) {
		return s
	}
	return Set{s.members.With(member, "")}
}

// Without returns a copy of s with member removed.
func (s Set) Without(member string) Set { return Set{s.members.Without(member)} }

func (s Set) isPaged() bool { return s.members.IsPaged() }

func (s Set) moved(m paged.Mover) Value { return Set{m.Map(s.members)} }

func (s Set) appendContent(buf []byte) []byte {
	for member := range s.members.All() {
		buf = paged.AppendText(buf, member.Key)
	}
	return buf
}

func (s Set) appendRoots(buf []byte) []byte { return s.members.Append(buf) }

func (d *decoder) set() Value {
	return Set{paged.MapOf(d.items(func() paged.Item { return paged.Item{Key: d.name()} }))}
}

func (d *decoder) setRoots() Value { return Set{d.Map()} }
