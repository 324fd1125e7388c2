package value

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strings"
)

// A SortedSet is distinct strings with scores. A member's rank is its position in the order by score, and by name
// among equal scores.
type SortedSet struct {
	byName, byRank *tree[Member] // have the same members
	bytes          int           // of the stored content
}

// A Member is an element of a sorted set.
type Member struct {
	Name  string
	Score float64 // never NaN
}

func (m Member) size() int { return textSize(m.Name) + scoreBytes }

func compareRanks(a, b Member) int {
	if a.Score != b.Score {
		return cmp.Compare(a.Score, b.Score)
	}
	return strings.Compare(a.Name, b.Name)
}

// SortedSetOf returns the sorted set of some members, whose names are distinct. It reorders the slice.
func SortedSetOf(members []Member) SortedSet {
	var s SortedSet
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	s.byName = treeOf(members)
	slices.SortFunc(members, compareRanks)
	s.byRank = treeOf(members)
	for _, member := range members {
		s.bytes += member.size()
	}
	return s
}

// Type implements [Value].
func (SortedSet) Type() Type { return TypeSortedSet }

// Len implements [Value].
func (s SortedSet) Len() int { return s.byName.len() }

// Size implements [Value].
func (s SortedSet) Size() int { return headerBytes + s.bytes }

// At returns the member with a rank.
func (s SortedSet) At(rank int) Member { return s.byRank.at(rank) }

// All yields the members by rank.
func (s SortedSet) All() iter.Seq[Member] { return s.byRank.all() }

// Between yields the members from one rank up to, but without, another.
func (s SortedSet) Between(from, to int) iter.Seq[Member] { return s.byRank.between(from, to) }

// Search returns the first rank whose member has reached a goal, or the length. All later members must have reached
// the goal too.
func (s SortedSet) Search(reached func(Member) bool) int {
	rank, _ := s.byRank.search(reached)
	return rank
}

// Rank returns the rank that a member has or would have.
func (s SortedSet) Rank(member Member) int {
	return s.Search(func(m Member) bool { return compareRanks(m, member) >= 0 })
}

// Score returns the score of a member.
func (s SortedSet) Score(name string) (score float64, found bool) {
	if _, member := s.find(name); member != nil {
		return member.Score, true
	}
	return 0, false
}

// With returns the sorted set with a member, which replaces one of the same name.
func (s SortedSet) With(member Member) SortedSet {
	s = s.Without(member.Name)
	i, _ := s.find(member.Name)
	return SortedSet{s.byName.insert(i, member), s.byRank.insert(s.Rank(member), member), s.bytes + member.size()}
}

// Without returns the sorted set without a member.
func (s SortedSet) Without(name string) SortedSet {
	if i, old := s.find(name); old != nil {
		return SortedSet{s.byName.remove(i), s.byRank.remove(s.Rank(*old)), s.bytes - old.size()}
	}
	return s
}

// find returns the position that a member has or would have in byName, and the member or nil.
func (s SortedSet) find(name string) (int, *Member) {
	i, member := s.byName.search(func(m Member) bool { return m.Name >= name })
	if member == nil || member.Name != name {
		return i, nil
	}
	return i, member
}

func (s SortedSet) appendContent(buf []byte) []byte {
	for member := range s.byName.all() {
		buf = binary.BigEndian.AppendUint64(appendText(buf, member.Name), math.Float64bits(member.Score))
	}
	return buf
}

func (d *decoder) sortedSet() SortedSet {
	var members []Member
	for d.more() {
		members = append(members, Member{d.name(), d.score()})
	}
	return SortedSetOf(members)
}
