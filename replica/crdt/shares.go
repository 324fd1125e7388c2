package crdt

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/ringd/ringd/replica/causal"
)

// A counter's old exactly-once increments are compacted into a *folded sum*. It consists of one
// *share* per actor, which records exactly which increments it includes. So two sites that have
// folded different increments can merge their sums, and an increment that arrives late still
// counts.
//
// The per-actor shares are stored in the metadata of the sum's sibling. The sibling's value is a
// [FoldedUp], for older releases that don't read the shares.

// incrementTotal is the count and the sum of a set of increments. The sum may overflow, because
// only differences between sums are used.
type incrementTotal struct{ count, sum int64 }

func (a incrementTotal) plus(b incrementTotal) incrementTotal {
	return incrementTotal{a.count + b.count, a.sum + b.sum}
}

func (a incrementTotal) minus(b incrementTotal) incrementTotal {
	return incrementTotal{a.count - b.count, a.sum - b.sum}
}

// foldWatermark is a high-water mark for one actor's increments. It covers those with a request
// time <= m.upTo (in Unix milliseconds) and a dot counter <= m.at. Its total includes removed
// increments, so that all sites compute the same total.
type foldWatermark struct {
	upTo int64
	at   uint64
	incrementTotal
}

func (m foldWatermark) covers(requestTime int64, d causal.Dot) bool {
	return requestTime <= m.upTo && d.Counter <= m.at
}

// isAfter reports whether m supersedes the other watermark. If both have the same time and dot
// counter, the one with fewer increments wins: the site that computed it has recognized an
// increment as a duplicate, and left it out.
func (m foldWatermark) isAfter(other foldWatermark) bool {
	return cmp.Or(cmp.Compare(m.upTo, other.upTo), cmp.Compare(m.at, other.at), cmp.Compare(other.count, m.count)) > 0
}

// actorShare is one actor's contribution to a counter's [Folded] sum.
type actorShare struct {
	actor causal.Actor
	// The field from is the request time of the earliest included increment. It starts over once the
	// tombstone of a removed counter has been discarded.
	from           int64
	added, removed foldWatermark
}

// anyActor is a placeholder actor for a [Folded] sum written by an older release, which kept no
// per-actor totals. Its actorShare covers the increments of all actors.
const anyActor causal.Actor = 0

// actorShares holds each actor's contribution to a counter's [Folded] sum, sorted by actor.
type actorShares []actorShare

func (all actorShares) find(actor causal.Actor) (int, bool) {
	return slices.BinarySearchFunc(all, actor, func(s actorShare, actor causal.Actor) int {
		return cmp.Compare(s.actor, actor)
	})
}

// of returns the entry for the given actor, or the zero value if there is none.
func (all actorShares) of(actor causal.Actor) actorShare {
	if i, ok := all.find(actor); ok {
		return all[i]
	}
	return actorShare{}
}

// upTo returns the request time of the latest included increment, in Unix milliseconds.
func (all actorShares) upTo() (latest int64) {
	for _, s := range all {
		latest = max(latest, s.added.upTo)
	}
	return latest
}

// covering returns the actor whose total includes the increment r. The result isAdded is false if
// there is none, and isRemoved reports whether that total also accounts for the removal of r.
func (all actorShares) covering(r incrementRecord) (_ causal.Actor, isAdded, isRemoved bool) {
	for _, d := range r.attempts {
		for _, actor := range []causal.Actor{anyActor, d.Actor} {
			if i, ok := all.find(actor); ok && all[i].added.covers(r.requestTime, d) {
				// A compacted total written by an older release (anyActor) may never have included
				// a removed increment, so the increment must not be subtracted from that total.
				return actor, true, actor == anyActor || r.requestTime < all[i].from ||
					all[i].removed.covers(r.requestTime, d)
			}
		}
	}
	return 0, false, false
}

// join merges two lists of per-actor totals. A list may include a sum from an older release, which
// is not split by actor (anyActor). If the lists include different such sums, merging could count
// increments twice, so join returns the list with the latest request time unchanged.
func (all actorShares) join(other actorShares) actorShares {
	if all.of(anyActor).added.upTo != other.of(anyActor).added.upTo {
		if other.upTo() > all.upTo() {
			return other
		}
		return all
	}
	out := slices.Clone(all)
	for _, s := range other {
		i, ok := out.find(s.actor)
		if !ok {
			out = slices.Insert(out, i, s)
			continue
		}
		if s.added.isAfter(out[i].added) {
			out[i], s = s, out[i]
		}
		if s.from >= out[i].from && s.removed.isAfter(out[i].removed) {
			out[i].removed = s.removed
		}
		if added, removed := out[i].added, &out[i].removed; added.upTo == removed.upTo && added.at == removed.at {
			// All of this actor's compacted increments are removed, so the two totals must cancel out.
			// They can differ if two sites counted a retried increment under different actors.
			*removed = added
		}
	}
	return out
}

// shareNumbers is the number of varints in an encoded actorShare.
const shareNumbers = 10

// meta encodes the shares one after the other, as a list of numbers (see amountsKey):
//
//	                +-------+------+-------+---------+
//	share           | actor | from | added | removed |
//	                +-------+------+-------+---------+
//	                +------+----+-------+-----+
//	added, removed  | upTo | at | count | sum |
//	                +------+----+-------+-----+
func (all actorShares) meta() []causal.Meta {
	numbers := make([]int64, 0, shareNumbers*len(all))
	for _, s := range all {
		numbers = append(numbers, int64(s.actor), s.from)
		for _, m := range []foldWatermark{s.added, s.removed} {
			numbers = append(numbers, m.upTo, int64(m.at), m.count, m.sum)
		}
	}
	return amountsMeta(numbers)
}

// sharesOf decodes and merges the per-actor totals in the siblings of a counter's [Folded] part,
// including tombstones.
func sharesOf(siblings []causal.Sibling) (all actorShares, _ error) {
	for _, s := range siblings {
		one, err := decodeShares(s)
		if err != nil {
			return nil, err
		}
		all = all.join(one)
	}
	return all, nil
}

func decodeShares(s causal.Sibling) (all actorShares, _ error) {
	n, err := amountsOf(s)
	if err != nil {
		return nil, err
	}
	if len(n) == 0 {
		plain, err := FoldedSum([]causal.Sibling{s})
		if upTo := plain.UpTo.UnixMilli(); upTo > 0 {
			all = actorShares{{
				actor: anyActor,
				added: foldWatermark{upTo, math.MaxUint64, incrementTotal{1, plain.Sum}},
			}}
		}
		return all, err
	}
	markOf := func(n []int64) foldWatermark { return foldWatermark{n[0], uint64(n[1]), incrementTotal{n[2], n[3]}} }
	for n := range slices.Chunk(n, shareNumbers) {
		isOutOfOrder := len(all) > 0 && all[len(all)-1].actor >= causal.Actor(n[0])
		if len(n) < shareNumbers || isOutOfOrder {
			return nil, fmt.Errorf("decoding a counter's compacted sum: per-actor totals are truncated or out of order: %w",
				causal.ErrMalformed)
		}
		all = append(all, actorShare{causal.Actor(n[0]), n[1], markOf(n[2:]), markOf(n[6:])})
	}
	return all, nil
}

// amountsKey is the metadata key under which a counter's [Folded] sum, or the tombstone of an
// increment, stores its amounts. The value is a list of signed varints. It is in base64 without
// padding, because metadata is text.
const amountsKey = "a"

func amountsMeta(numbers []int64) []causal.Meta {
	var encoded []byte
	for _, n := range numbers {
		encoded = binary.AppendVarint(encoded, n)
	}
	return []causal.Meta{{Key: amountsKey, Value: base64.RawStdEncoding.EncodeToString(encoded)}}
}

func hasAmounts(s causal.Sibling) bool { return len(s.Meta) > 0 && s.Meta[0].Key == amountsKey }

func amountsOf(s causal.Sibling) (numbers []int64, _ error) {
	if !hasAmounts(s) {
		return nil, nil
	}
	encoded, err := base64.RawStdEncoding.DecodeString(s.Meta[0].Value)
	for err == nil && len(encoded) > 0 {
		n, size := binary.Varint(encoded)
		if size <= 0 {
			break
		}
		numbers = append(numbers, n)
		encoded = encoded[size:]
	}
	if err != nil || len(encoded) > 0 {
		return nil, fmt.Errorf("decoding the counter metadata of sibling %v: %w", s.Dot, causal.ErrMalformed)
	}
	return numbers, nil
}
