package crdt

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// RecordPrefix is the common name prefix of the parts that hold a counter's exactly-once
// increments.
var RecordPrefix = []byte{markRecord}

// DrawnAt returns when the request id of an exactly-once increment was generated, given the name of
// its record within the counter.
func DrawnAt(part string) time.Time {
	var id causal.RequestID
	copy(id[:], part[min(1, len(part)):])
	return id.Time()
}

// RecordValue returns the amount of the exactly-once increment stored in the given siblings, or 0
// if it was deleted. The siblings are all attempts of one request, and count only once.
func RecordValue(siblings []causal.Sibling) (int64, error) {
	for _, s := range siblings {
		if !s.Tombstone {
			return DecodeDelta(s.Value)
		}
	}
	return 0, nil
}

// incrementRecord is the decoded record of an exactly-once increment. Its list of attempts is empty
// if the record was deleted by a tombstone without [RemovalMeta].
type incrementRecord struct {
	name        string // of the part
	requestTime int64  // in Unix milliseconds
	attempts    []causal.Dot
	delta       int64
	isRemoved   bool
}

func (r incrementRecord) amount() incrementTotal { return incrementTotal{1, r.delta} }

func recordOf(part string, siblings []causal.Sibling) (r incrementRecord, err error) {
	r.name = part
	r.requestTime = DrawnAt(part).UnixMilli()
	for _, s := range siblings {
		if !s.Tombstone {
			r.attempts = append(r.attempts, s.Dot)
		}
	}
	r.isRemoved = len(r.attempts) == 0
	if !r.isRemoved {
		r.delta, err = RecordValue(siblings)
		return r, err
	}
	for _, s := range siblings {
		n, err := amountsOf(s)
		if err != nil {
			return r, err
		}
		for i := 1; i+1 < len(n); i += 2 {
			r.delta = n[0]
			r.attempts = append(r.attempts, causal.Dot{Actor: causal.Actor(n[i]), Counter: uint64(n[i+1])})
		}
	}
	slices.SortFunc(r.attempts, causal.Dot.Compare)
	r.attempts = slices.Compact(r.attempts)
	return r, nil
}

// RecordAmount returns the amount of the exactly-once increment stored in the given siblings, even
// if it was removed.
func RecordAmount(siblings []causal.Sibling) (int64, error) {
	r, err := recordOf("", siblings)
	return r.delta, err
}

// RemovalMeta returns the metadata for a tombstone that deletes the named part of a counter: either
// one exactly-once increment or the [Folded] sum. The metadata lists the removed increments,
// because another owner may be adding them to that sum concurrently.
//
// For that sum, the list has the shares of its actors (see actorShares.meta). For an increment, it
// has these numbers (see amountsKey):
//
//	         +-------+----------+
//	list     | delta | attempts |
//	         +-------+----------+
//	         +-------+---------+
//	attempt  | actor | counter |
//	         +-------+---------+
func RemovalMeta(part string, siblings []causal.Sibling) ([]causal.Meta, error) {
	if part == foldedName {
		all, err := sharesOf(siblings)
		if len(all) == 0 {
			return nil, err
		}
		for i := range all {
			all[i].removed = all[i].added
		}
		return all.meta(), nil
	}
	r, err := recordOf(part, siblings)
	if err != nil || len(r.attempts) == 0 {
		return nil, err
	}
	numbers := []int64{r.delta}
	for _, d := range r.attempts {
		numbers = append(numbers, int64(d.Actor), int64(d.Counter))
	}
	return amountsMeta(numbers), nil
}

// HasRemoval reports whether a part of a counter has a tombstone with [RemovalMeta]. Such a
// tombstone affects the total, and must be passed to [Records.Add].
func HasRemoval(o causal.Object) bool {
	return slices.ContainsFunc(o.Siblings, IsRemoval)
}

// IsRemoval reports whether s is a counter's tombstone that records the removed amounts.
func IsRemoval(s causal.Sibling) bool { return s.Tombstone && hasAmounts(s) }

// IsFolded reports whether a counter's [Folded] sum fully accounts for an exactly-once increment,
// so that the increment's record can be removed. The arguments are the sum's siblings, and the
// record's name and siblings. The record's values may be left out.
func IsFolded(sum []causal.Sibling, part string, siblings []causal.Sibling) (bool, error) {
	all, err := sharesOf(sum)
	if err != nil {
		return false, err
	}
	r, err := recordOf(part, siblings)
	if !r.isRemoved && slices.ContainsFunc(siblings, func(s causal.Sibling) bool { return s.Apart }) {
		err = nil // only the amount is missing
	}
	_, isAdded, isRemoved := all.covering(r)
	return err == nil && isAdded && (isRemoved || !r.isRemoved), err
}

var foldedName = string(Folded().Append(nil))

// FoldedUp is the value stored in a counter's [Folded] part: the sum of the exactly-once increments
// whose requests began at or before UpTo. It includes only increments that the compacting owner
// knew of. The part's metadata, which [Records] also reads, says exactly which.
type FoldedUp struct {
	UpTo time.Time
	Sum  int64
}

const foldedVersion = 1

// Append appends the encoding of f:
//
//	+--------------+--------------------------------------------+---------------------+
//	| version (1B) | UpTo in Unix milliseconds (8B, big-endian) | Sum (signed varint) |
//	+--------------+--------------------------------------------+---------------------+
func (f FoldedUp) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, foldedVersion), uint64(f.UpTo.UnixMilli()))
	return binary.AppendVarint(dst, f.Sum)
}

// FoldedSum decodes the siblings of a counter's [Folded] part, and returns the value with the
// latest UpTo. If there is none, UpTo is the Unix epoch. A decoding error wraps
// causal.ErrMalformed.
func FoldedSum(siblings []causal.Sibling) (FoldedUp, error) {
	furthest := FoldedUp{UpTo: time.UnixMilli(0)}
	for _, s := range siblings {
		if s.Tombstone {
			continue
		}
		if len(s.Value) < 1+8+1 || s.Value[0] != foldedVersion {
			return furthest, fmt.Errorf("decoding a counter's compacted sum (%d bytes): %w",
				len(s.Value), causal.ErrMalformed)
		}
		sum, err := DecodeDelta(s.Value[9:])
		if err != nil {
			return furthest, err
		}
		if upTo := time.UnixMilli(int64(binary.BigEndian.Uint64(s.Value[1:]))); upTo.After(furthest.UpTo) {
			furthest = FoldedUp{UpTo: upTo, Sum: sum}
		}
	}
	return furthest, nil
}

// Records computes the total of a counter's exactly-once increments. The caller adds the [Folded]
// sum and then the individual records in name order, including the tombstones for which
// [HasRemoval] holds. Owners may fold records while the caller reads them, so it must call
// [Records.Again] at the end.
type Records struct {
	folded actorShares
	rest   Subtotal // of the records beside r.folded
	any    bool
}

// Add adds one part of the counter to the total: either an increment's record or the [Folded] sum.
// The first argument is the part's name within the counter.
func (r *Records) Add(part string, siblings []causal.Sibling) error {
	r.any = true
	if part == foldedName {
		_, err := r.fold(siblings)
		return err
	}
	one, err := recordOf(part, siblings)
	r.add(one)
	return err
}

func (r *Records) add(one incrementRecord) { r.rest.add(r.folded.subtotalOf(one), 1) }

// Subtract undoes Add for the record of an increment.
func (r *Records) Subtract(part string, siblings []causal.Sibling) error {
	one, err := recordOf(part, siblings)
	r.rest.add(r.folded.subtotalOf(one), -1)
	return err
}

// Subtotal returns what the records contribute beside the [Folded] sum.
func (r *Records) Subtotal() Subtotal { return r.rest }

// AddSubtotal adds the records that s stands for. It must have been computed for the same [Folded] sum.
func (r *Records) AddSubtotal(s Subtotal) {
	r.any = r.any || s != Subtotal{}
	r.rest.add(s, 1)
}

// FoldedUpTo returns the request time of the latest increment in the [Folded] sum, in Unix
// milliseconds. The contribution of a later record does not depend on the sum.
func (r *Records) FoldedUpTo() int64 { return r.folded.upTo() }

// fold merges the [Folded] sum of old increments, stored in siblings, into r.folded, and reports
// whether r.folded has changed.
func (r *Records) fold(siblings []causal.Sibling) (further bool, err error) {
	folded, err := sharesOf(siblings)
	before := r.folded
	r.folded = before.join(folded)
	return !slices.Equal(r.folded, before), err
}

// Again reports whether the caller must read and add all records again. Call it after the last Add,
// with a fresh read of the [Folded] sum. If that sum has advanced, some records may have been
// folded and removed before they were read. The loop ends because each repetition requires the sum
// to advance further.
func (r *Records) Again(folded []causal.Sibling) (bool, error) {
	further, err := r.fold(folded)
	if further {
		*r = Records{folded: r.folded, any: r.any}
	}
	return further, err
}

// counted returns the total of the increments in r.folded that have not been removed.
func (r *Records) counted() (a incrementTotal) {
	for _, s := range r.folded {
		a = a.plus(s.added.minus(s.removed.incrementTotal))
	}
	return a.minus(r.rest.removals)
}

// Empty reports whether nothing was added, or only increments that are known to be removed.
func (r *Records) Empty() bool {
	if !r.any {
		return true
	}
	hadIncrements := len(r.folded) > 0 || r.rest.gone > 0
	return hadIncrements && r.rest.live == 0 && r.counted() == incrementTotal{}
}

// Total returns the sum. Like the total of a counter, it may be out of the range of an int64.
func (r *Records) Total() *big.Int {
	return new(big.Int).Add(big.NewInt(r.counted().sum), r.rest.sum())
}

// Value returns the sum as an int64. The caller must make sure that it fits: see Total.
func (r *Records) Value() int64 { return r.Total().Int64() }
