package value

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A SortedSet is a set of distinct strings with scores. A member's rank is its position in the
// order by score, and by name among equal scores.
type SortedSet struct {
	byName paged.Map // maps each member to its score, as a big-endian IEEE 754 double
	byRank paged.Seq // the same members in rank order, keyed by rankKey
}

// ScoredMember is an element of a sorted set.
type ScoredMember struct {
	Name  string
	Score float64 // never NaN
}

const scoreBytes = 8

// ordered maps score to an integer that sorts in the same order. 0 and -0 map to the same integer.
func ordered(score float64) uint64 {
	if score < 0 {
		return ^math.Float64bits(score)
	}
	return math.Float64bits(score) | 1<<63
}

func rankKey(ordered uint64, name string) string { return wordText(ordered) + name }

func wordText(word uint64) string {
	return string(binary.BigEndian.AppendUint64(make([]byte, 0, scoreBytes), word))
}

func wordIn(text string) uint64 {
	var word [scoreBytes]byte
	copy(word[:], text)
	return binary.BigEndian.Uint64(word[:])
}

func named(item paged.Item) ScoredMember {
	return ScoredMember{item.Key, math.Float64frombits(wordIn(item.Data))}
}

func ranked(item paged.Item) ScoredMember {
	bits := wordIn(item.Key) ^ 1<<63
	if bits>>63 == 1 {
		bits ^= 1<<63 - 1
	}
	return ScoredMember{item.Key[min(scoreBytes, len(item.Key)):], math.Float64frombits(bits)}
}

// SortedSetOf returns a sorted set of the given members, whose names must be distinct. It reorders
// the slice.
func SortedSetOf(members []ScoredMember) SortedSet {
	slices.SortFunc(members, func(a, b ScoredMember) int { return strings.Compare(a.Name, b.Name) })
	return withRanks(paged.SeqOf(len(members), func(i int) paged.Item {
		return paged.Item{Key: members[i].Name, Data: wordText(math.Float64bits(members[i].Score))}
	}))
}

// withRanks builds a SortedSet from (name, score) items sorted by name, by adding the index by
// rank.
func withRanks(byName paged.Seq) SortedSet {
	var all strings.Builder // one allocation for all keys
	all.Grow(byName.Bytes())
	keys := make([]string, 0, byName.Len())
	for item := range byName.All() {
		begin := all.Len()
		all.Write(binary.BigEndian.AppendUint64(make([]byte, 0, scoreBytes), ordered(named(item).Score)))
		all.WriteString(item.Key)
		keys = append(keys, all.String()[begin:])
	}
	slices.Sort(keys)
	return SortedSet{
		paged.MapOf(byName), paged.SeqOf(len(keys), func(i int) paged.Item { return paged.Item{Key: keys[i]} }),
	}
}

// Type implements [Value].
func (SortedSet) Type() Type { return TypeSortedSet }

// Len implements [Value].
func (s SortedSet) Len() int { return s.byName.Len() }

// Size implements [Value]. It subtracts one byte per member, which paged.Map counts for the score's
// length prefix but the inline encoding omits.
func (s SortedSet) Size() int { return headerBytes + s.byName.Bytes() - s.Len() }

// At returns the member with the given rank.
func (s SortedSet) At(rank int) ScoredMember { return ranked(s.byRank.At(rank)) }

// All yields the members by rank.
func (s SortedSet) All() iter.Seq[ScoredMember] { return s.Between(0, s.Len()) }

// Between yields the members with ranks in [from, to).
func (s SortedSet) Between(from, to int) iter.Seq[ScoredMember] {
	return each(s.byRank.Between(from, to), ranked)
}

// From yields the members whose names hash to at least the given value, or all members if s is not
// paged. See [paged.Map.From].
func (s SortedSet) From(hash uint32) iter.Seq[ScoredMember] { return each(s.byName.From(hash), named) }

// Rank returns the rank of m, or the rank that m would have if it were added.
func (s SortedSet) Rank(m ScoredMember) int { return s.byRank.Seek(rankKey(ordered(m.Score), m.Name)) }

// RankAbove returns the rank of the first member whose score is above the given one, or s.Len() if there is none.
func (s SortedSet) RankAbove(score float64) int { return s.byRank.Seek(rankKey(ordered(score)+1, "")) }

// RankOfName returns the rank of the first member whose name is >= name, or s.Len() if there is
// none. As in Redis, the result is defined only if rank order agrees with name order.
func (s SortedSet) RankOfName(name string) int {
	if s.Len() == 0 {
		return 0
	}
	if score := s.At(0).Score; score == s.At(s.Len()-1).Score {
		return s.Rank(ScoredMember{name, score}) // loads fewer pages than a binary search
	}
	return sort.Search(s.Len(), func(rank int) bool { return s.At(rank).Name >= name })
}

// Score returns the score of the named member.
func (s SortedSet) Score(name string) (score float64, found bool) {
	data, found := s.byName.Get(name)
	return math.Float64frombits(wordIn(data)), found
}

// With returns a copy of s with m added, replacing any member of the same name.
func (s SortedSet) With(m ScoredMember) SortedSet {
	if old, found := s.Score(m.Name); found {
		s.byRank = s.byRank.Remove(s.Rank(ScoredMember{m.Name, old}))
	}
	key := rankKey(ordered(m.Score), m.Name)
	byName := s.byName.With(m.Name, wordText(math.Float64bits(m.Score)))
	byRank := s.byRank.Insert(s.byRank.Seek(key), paged.Item{Key: key})
	return SortedSet{byName, byRank}
}

// Without returns a copy of s with the named member removed.
func (s SortedSet) Without(name string) SortedSet {
	if old, found := s.Score(name); found {
		return SortedSet{s.byName.Without(name), s.byRank.Remove(s.Rank(ScoredMember{name, old}))}
	}
	return s
}

// Cut returns the sorted set without the members with ranks in [from, to). Its cost is linear in
// the members removed, or in the members kept if there are few. It stops early once mayContinue
// returns false.
func (s SortedSet) Cut(from, to int, mayContinue func(name string) bool) SortedSet {
	if s.isWorthRebuilding(from, to) {
		return SortedSetOf(slices.AppendSeq(slices.Collect(s.Between(0, from)), s.Between(to, s.Len())))
	}
	for m := range each(s.byRank.Skim(from, to, false), ranked) {
		if !mayContinue(m.Name) {
			break
		}
		s.byName = s.byName.Without(m.Name)
	}
	return SortedSet{s.byName, s.byRank.Cut(from, to)}
}

// isWorthRebuilding reports whether Cut should build a new set from the remaining members. That
// loads them all into memory, so a large remainder is rebuilt only if removing the other members
// one by one would take seconds.
func (s SortedSet) isWorthRebuilding(from, to int) bool {
	const keptBytesMax, removedMax = 4 << 20, 100_000
	removed := to - from
	if s.Len()-removed > removed/4 {
		return false
	}
	keptBytes := s.byRank.Bytes() - s.byRank.BytesBefore(to) + s.byRank.BytesBefore(from)
	return keptBytes <= keptBytesMax || removed > removedMax
}

func (s SortedSet) isPaged() bool { return s.byName.IsPaged() }

func (s SortedSet) moved(m paged.Mover) Value { return SortedSet{m.Map(s.byName), m.Seq(s.byRank)} }

func (s SortedSet) appendContent(buf []byte) []byte {
	for member := range s.byName.All() {
		buf = append(paged.AppendText(buf, member.Key), member.Data...)
	}
	return buf
}

func (s SortedSet) appendRoots(buf []byte) []byte { return s.byRank.Append(s.byName.Append(buf)) }

func (d *decoder) sortedSet() Value {
	return withRanks(d.items(func() paged.Item {
		item := paged.Item{Key: d.name(), Data: d.Take(scoreBytes)}
		d.Expect(!math.IsNaN(named(item).Score))
		return item
	}))
}

func (d *decoder) sortedSetRoots() Value {
	s := SortedSet{d.Map(), d.Seq()}
	d.Expect(s.byName.Len() == s.byRank.Len())
	return s
}
