package causal

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
)

// FoldOptions control which siblings [Fold] shows to a client.
type FoldOptions struct {
	// LastWriteWins shows only the sibling with the highest timestamp. If two have the same, the higher dot
	// decides.
	LastWriteWins bool
	// Part says that the object is one stored part of a CRDT, such as an element of a set. Fold then
	// returns [Object.Current], whose siblings the CRDT merges.
	Part bool
	// Now is the current time in Unix milliseconds. Fold leaves out siblings that have expired by
	// then, or none if Now is 0. The member that answers a request reads its clock once. Replicas
	// never compare by expiry, so clocks can't make them differ.
	Now int64
}

// Fold returns o as a client sees it:
//   - With LastWriteWins, only the newest sibling is left.
//   - Siblings that have expired are gone, tombstones too.
//   - Siblings of one request count once: the one that was written first stays.
//   - Equal siblings are no conflict: one of them stays.
//
// Fold keeps the whole context, so a write with that context replaces all siblings of o. The result
// may share memory with o.
//
// With LastWriteWins, the newest sibling is chosen before expired ones are left out. The newest
// sibling was meant to replace the others, so none of them may come back when it expires.
//
// Unlike Fold, Merge must keep all these siblings. If replicas dropped siblings that no write has
// replaced, the result would depend on the order in which they merge: they could have equal vectors
// and different siblings forever (TestDroppingTwinsInMergeDiverges).
func Fold(o Object, options FoldOptions) Object {
	if options.Part {
		return o.Current(options.Now)
	}
	if o.HasExpired(options.Now) {
		o = o.withoutLateAttempts()
	}
	shown := o.Siblings
	if options.LastWriteWins && len(shown) > 1 {
		shown = newest(distinct(shown))
	}
	expired := func(s Sibling) bool { return s.Expired(options.Now) }
	if slices.ContainsFunc(shown, expired) {
		shown = slices.DeleteFunc(slices.Clone(shown), expired)
	}
	if len(shown) > 1 {
		shown = withoutEqual(distinct(shown))
	}
	return Object{Context: o.Context, Siblings: shown, Spent: o.Spent}
}

// Winner returns the sibling that last-write-wins chooses, even if it has expired. o must have a sibling.
func (o Object) Winner() Sibling { return newest(distinct(o.Siblings))[0] }

// Losers returns the siblings of o that can be deleted so that only the winner shows, with or without
// last-write-wins. The newest come first, because a retry might win once its first attempt is gone.
func (o Object) Losers(winner Sibling) []Sibling {
	losers := slices.DeleteFunc(slices.Clone(o.Siblings), func(s Sibling) bool {
		// The deletion of one attempt of an exactly-once write would void the others.
		isWinner := s.Dot == winner.Dot || (s.Request == winner.Request && s.Request != RequestID{})
		// A tombstone shows only beside a value, and never if a sweep has written it.
		return isWinner || (s.Tombstone && (winner.Tombstone || s.Expiry != 0))
	})
	slices.SortFunc(losers, func(a, b Sibling) int { return cmp.Compare(b.Time, a.Time) })
	return losers
}

// distinct returns the siblings with only the first attempt of each request: the one with the
// lowest timestamp, and then the smallest dot. This keeps a delayed retry from winning against
// later writes.
func distinct(siblings []Sibling) []Sibling {
	out := make([]Sibling, 0, len(siblings))
	for i, s := range siblings {
		isLater := false
		for j := range siblings {
			other := &siblings[j]
			if other.Request == s.Request && cmp.Or(cmp.Compare(other.Time, s.Time), j-i) < 0 {
				isLater = true
				break
			}
		}
		if !isLater || s.Request == (RequestID{}) {
			out = append(out, s)
		}
	}
	return out
}

// withoutEqual leaves one of each group of equal siblings: the one that expires last. If several
// expire last, the one with the smallest dot stays.
func withoutEqual(siblings []Sibling) []Sibling {
	out := siblings[:0:0]
	for _, s := range siblings {
		i := slices.IndexFunc(out, func(other Sibling) bool { return other.Equals(&s) })
		if i >= 0 {
			if !s.outlasts(&out[i]) {
				continue
			}
			out = slices.Delete(out, i, i+1)
		}
		out = append(out, s)
	}
	return out
}

// Equals reports whether s and other look the same to a client: two deletions, or two values with
// the same bytes, content type and metadata. They may expire at different times: the key has the
// value until the last of them expires. Siblings whose values are stored separately (Sibling.Apart)
// are never equal, as their values are not known here.
func (s *Sibling) Equals(other *Sibling) bool {
	return !s.Apart && !other.Apart && s.Tombstone == other.Tombstone && s.ContentType == other.ContentType &&
		slices.Equal(s.Meta, other.Meta) && bytes.Equal(s.Value, other.Value)
}

// outlasts reports whether s expires later than other.
func (s *Sibling) outlasts(other *Sibling) bool {
	return other.Expiry != 0 && (s.Expiry == 0 || s.Expiry > other.Expiry)
}

// newest returns the sibling with the highest timestamp. If two have the same, the higher dot decides.
func newest(siblings []Sibling) []Sibling {
	return []Sibling{slices.MaxFunc(siblings, func(a, b Sibling) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), a.Dot.Compare(b.Dot))
	})}
}

// rank returns the timestamp by which last-write-wins orders s. The expiry sweep replaces expired
// values with tombstones. Such a tombstone ranks by the expired value's timestamp (see SweepMeta),
// or lowest of all if it does not record one.
func (s *Sibling) rank() int64 {
	if !s.Tombstone || s.Expiry == 0 {
		return int64(s.Time)
	}
	if len(s.Meta) == 1 && s.Meta[0].Key == sweptKey {
		if rank, err := strconv.ParseInt(s.Meta[0].Value, 36, 64); err == nil {
			return rank
		}
	}
	return -1
}

// sweptKey is the key of the metadata that SweepMeta returns.
const sweptKey = "w"

// SweepMeta returns the metadata for a tombstone that replaces the given expired siblings. It
// records their newest timestamp, so that last-write-wins treats a delayed write as if those
// siblings were still present.
func SweepMeta(replaced []Sibling) []Meta {
	if len(replaced) == 0 {
		return nil
	}
	return []Meta{{Key: sweptKey, Value: strconv.FormatInt(newest(distinct(replaced))[0].rank(), 36)}}
}
