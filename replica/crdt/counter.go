package crdt

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/ringd/ringd/replica/causal"
)

// Tally is one actor's contribution to a counter. The actor starts a new Tally if its vnode has
// discarded its record of the counter since the last increment, or if that increment has expired.
type Tally struct {
	Actor causal.Actor
	// From is the Dot.Counter of the first increment in this tally.
	From uint64
	// The field At is the Dot.Counter of the latest increment, and Sum is the total of all increments
	// up to it.
	At  uint64
	Sum int64
	// RemovedAt and Removed are the values that the fields At and Sum had when the counter was last
	// removed.
	RemovedAt uint64
	Removed   int64
}

// Sum is the state of a counter. It is a PN-counter (Shapiro et al., INRIA 7506, 2011, section
// 3.1.3) that can be removed: each tally is removed up to a dot. Increments concurrent with a
// removal survive it, and removed increments never reappear.
//
// Invariant: tallies are sorted by Actor and From, and none comes twice. From <= At. RemovedAt is
// 0, or between From and At.
type Sum []Tally

// Total returns the count. Concurrent increments may take it out of the range of an int64.
func (s Sum) Total() *big.Int {
	total := new(big.Int)
	for _, t := range s {
		total.Add(total, big.NewInt(t.Sum-t.Removed))
	}
	return total
}

// Value returns the count as an int64. The caller must make sure that it fits: see Total.
func (s Sum) Value() int64 { return s.Total().Int64() }

// Join merges the counter states s and other, keeping the later state of each per-actor [Tally].
func (s Sum) Join(other Sum) Sum {
	out := slices.Clone(s)
	for _, t := range other {
		i, found := slices.BinarySearchFunc(out, t, compareTallies)
		if !found {
			out = slices.Insert(out, i, t)
			continue
		}
		mine := &out[i]
		if t.At > mine.At {
			mine.At = t.At
			mine.Sum = t.Sum
		}
		if t.RemovedAt > mine.RemovedAt {
			mine.RemovedAt = t.RemovedAt
			mine.Removed = t.Removed
		}
	}
	return out
}

func compareTallies(a, b Tally) int {
	return cmp.Or(cmp.Compare(a.Actor, b.Actor), cmp.Compare(a.From, b.From))
}

// Add returns s after an increment by delta with the dot d. The vnode that issued d must already
// have merged s. The increment goes into the last [Tally] of d.Actor, or into a new Tally if that
// one has ended or its sum would exceed tallySumMax.
func (s Sum) Add(d causal.Dot, delta int64) Sum {
	out := slices.Clone(s)
	i, _ := slices.BinarySearchFunc(out, Tally{Actor: d.Actor, From: d.Counter}, compareTallies)
	if i == 0 || out[i-1].Actor != d.Actor || !out[i-1].takes(delta) {
		out = slices.Insert(out, i, Tally{Actor: d.Actor, From: d.Counter})
		i++
	}
	out[i-1].At = d.Counter
	out[i-1].Sum += delta
	return out
}

// tallySumMax bounds the absolute value of Tally.Sum, so that the difference Tally.Sum -
// Tally.Removed always fits in an int64.
const tallySumMax = math.MaxInt64 >> 1

// endMarker returns an empty, removed tally that sorts after t. It takes no increments, so the
// actor's next one starts a new tally.
func (t Tally) endMarker() Tally {
	return Tally{Actor: t.Actor, From: t.At, At: t.At, RemovedAt: t.At}
}

// takes reports whether delta can be added to t: t is no end marker, and stays within tallySumMax.
func (t Tally) takes(delta int64) bool {
	fits := func(n int64) bool { return -tallySumMax <= n && n <= tallySumMax }
	return t != t.endMarker() && fits(t.Sum) && fits(delta) && fits(t.Sum+delta)
}

// Remove returns s with all its increments marked as removed.
func (s Sum) Remove() Sum {
	out := slices.Clone(s)
	for i := range out {
		out[i].RemovedAt = out[i].At
		out[i].Removed = out[i].Sum
	}
	return out
}

const (
	sumVersion    = 1
	tallyBytesMin = 8 + 5
)

// Append appends the encoding of s. Equal sums have equal encodings.
//
//	       +--------------+---------+
//	sum    | version (1B) | tallies |
//	       +--------------+---------+
//	       +------------+------+----+-----+-----------+---------+
//	tally  | Actor (8B) | From | At | Sum | RemovedAt | Removed |
//	       +------------+------+----+-----+-----------+---------+
//
// Actor is big-endian, and the other fields are varints. Sum and Removed are signed (zigzag).
func (s Sum) Append(dst []byte) []byte {
	dst = append(dst, sumVersion)
	for _, t := range s {
		dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, uint64(t.Actor)), t.From)
		dst = binary.AppendVarint(binary.AppendUvarint(dst, t.At), t.Sum)
		dst = binary.AppendVarint(binary.AppendUvarint(dst, t.RemovedAt), t.Removed)
	}
	return dst
}

// DecodeSum decodes the counter state that [Sum.Append] wrote. Empty input stands for a counter
// that was never changed. The error is causal.ErrMalformed or causal.ErrVersion.
func DecodeSum(src []byte) (Sum, error) {
	if len(src) == 0 {
		return nil, nil
	}
	if src[0] != sumVersion {
		return nil, fmt.Errorf("decoding counter with version %d: %w", src[0], causal.ErrVersion)
	}
	whole := src
	src = src[1:]
	s := make(Sum, 0, len(src)/tallyBytesMin)
	for len(src) > 0 {
		if len(src) < tallyBytesMin {
			return nil, fmt.Errorf("decoding counter: truncated entry: %w", causal.ErrMalformed)
		}
		t := Tally{Actor: causal.Actor(binary.BigEndian.Uint64(src))}
		from, n := binary.Uvarint(src[8:])
		if n <= 0 {
			return nil, fmt.Errorf("decoding counter: invalid sequence number of an actor's first increment: %w",
				causal.ErrMalformed)
		}
		t.From = from
		src = src[8+n:]
		for _, part := range []struct {
			at  *uint64
			sum *int64
		}{{&t.At, &t.Sum}, {&t.RemovedAt, &t.Removed}} {
			at, n := binary.Uvarint(src)
			if n <= 0 {
				return nil, fmt.Errorf("decoding counter: invalid sequence number: %w", causal.ErrMalformed)
			}
			sum, m := binary.Varint(src[n:])
			if m <= 0 {
				return nil, fmt.Errorf("decoding counter: invalid sum: %w", causal.ErrMalformed)
			}
			*part.at = at
			*part.sum = sum
			src = src[n+m:]
		}
		isRemoved := t.RemovedAt > 0 || t.Removed != 0
		hasBadRemoval := isRemoved && (t.RemovedAt < t.From || t.RemovedAt > t.At)
		isOutOfOrder := len(s) > 0 && compareTallies(s[len(s)-1], t) >= 0
		if t.From > t.At || hasBadRemoval || isOutOfOrder {
			return nil, fmt.Errorf("decoding counter: entries or dots out of order: %w", causal.ErrMalformed)
		}
		s = append(s, t)
	}
	if string(s.Append(nil)) != string(whole) {
		return nil, fmt.Errorf("decoding counter: not in canonical form: %w", causal.ErrMalformed)
	}
	return s, nil
}

// AppendDelta appends the encoding of an increment: one signed (zigzag) varint.
func AppendDelta(dst []byte, delta int64) []byte { return binary.AppendVarint(dst, delta) }

// DecodeDelta decodes what AppendDelta wrote. The error is causal.ErrMalformed.
func DecodeDelta(src []byte) (int64, error) {
	delta, n := binary.Varint(src)
	if n != len(src) || n == 0 || string(AppendDelta(nil, delta)) != string(src) {
		return 0, fmt.Errorf("decoding increment (%d bytes): %w", len(src), causal.ErrMalformed)
	}
	return delta, nil
}

// DeltaMax is the maximum absolute value of an increment. It is small enough for a counter to hold
// many such increments.
const DeltaMax = math.MaxInt64 >> 8

// CanCount returns an error if an increment by delta would take a counter from total to a value
// that does not fit into an int64. An increment that brings the counter back towards zero is always
// allowed.
func CanCount(total *big.Int, delta int64) error {
	after := new(big.Int).Add(total, big.NewInt(delta))
	if after.IsInt64() || after.Sign() != big.NewInt(delta).Sign() {
		return nil
	}
	return fmt.Errorf("the counter is at %v and would be at %v: a counter must stay in the range from %d to %d",
		total, after, math.MinInt64, math.MaxInt64)
}
