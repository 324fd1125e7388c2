package crdt

import (
	"encoding/binary"
	"fmt"
	"math/big"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica/causal"
)

// Subtotal is what some records of exactly-once increments contribute to a counter, given its
// [Folded] sum. Records can be added and subtracted in any order. A record that the sum accounts
// for contributes nothing.
//
// If two owners have the same sum and equal subtotals for a range of records, then merging their
// records in that range would give this subtotal too. So neither has to send them.
type Subtotal struct {
	// live and gone count the increments that are not in the sum: those that exist, and those that were removed.
	live, gone int64
	// high and low total the upper and the lower 32 bits of the live increments, so that neither overflows.
	high, low int64
	// removals totals the increments that were removed, but are still included in the sum.
	removals incrementTotal
	// hash is the sum of a hash for each attempt of each contributing record.
	hash int64
}

// subtotalOf returns what one record contributes beside the sum that has the given shares.
func (all actorShares) subtotalOf(r incrementRecord) (s Subtotal) {
	switch _, isAdded, isRemoved := all.covering(r); {
	case isAdded && r.isRemoved && !isRemoved:
		s.removals = r.amount()
	case isAdded, len(r.attempts) == 0:
		return s
	case r.isRemoved:
		s.gone = 1
	default:
		s.live = 1
		s.high = r.delta >> 32
		s.low = int64(uint32(r.delta))
	}
	for _, d := range r.attempts {
		s.hash += r.hashOf(d)
	}
	return s
}

// hashOf returns the hash of one attempt of r. It changes when the increment is removed.
func (r incrementRecord) hashOf(attempt causal.Dot) int64 {
	b := append(make([]byte, 0, 64), r.name...)
	b = binary.BigEndian.AppendUint64(b, uint64(attempt.Actor))
	b = binary.BigEndian.AppendUint64(b, attempt.Counter)
	if r.isRemoved {
		b = append(b, 1)
	}
	return int64(xxhash.Sum64(b))
}

// numbers returns the fields of s, in the order of its encoding.
func (s *Subtotal) numbers() [7]*int64 {
	return [...]*int64{&s.live, &s.gone, &s.high, &s.low, &s.removals.count, &s.removals.sum, &s.hash}
}

// add adds other to s, or subtracts it if sign is -1.
func (s *Subtotal) add(other Subtotal, sign int64) {
	others := other.numbers()
	for i, n := range s.numbers() {
		*n += sign * *others[i]
	}
}

// Live returns the number of increments that are neither removed nor in the [Folded] sum.
func (s Subtotal) Live() int { return int(s.live) }

// sum returns the total amount of the live increments.
func (s Subtotal) sum() *big.Int {
	n := big.NewInt(s.high)
	n.Lsh(n, 32)
	return n.Add(n, big.NewInt(s.low))
}

// Append appends the encoding of s, which members send but don't store: each field as a signed varint.
func (s Subtotal) Append(dst []byte) []byte {
	for _, n := range s.numbers() {
		dst = binary.AppendVarint(dst, *n)
	}
	return dst
}

// DecodeSubtotal decodes what [Subtotal.Append] wrote. The error wraps causal.ErrMalformed.
func DecodeSubtotal(encoded []byte) (s Subtotal, _ error) {
	for _, n := range s.numbers() {
		var size int
		*n, size = binary.Varint(encoded)
		if size <= 0 {
			return s, fmt.Errorf("decoding a counter's subtotal: %w", causal.ErrMalformed)
		}
		encoded = encoded[size:]
	}
	return s, nil
}
