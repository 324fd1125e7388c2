package crdt

import (
	"slices"

	"github.com/ringd/ringd/replica/causal"
)

// Expiry is not a removal. When a counter's sibling expires, writes and the expiry sweep leave out
// its increments, but don't mark them as removed. So if another owner has extended the counter's
// TTL in the meantime, the increments survive in that owner's sibling.

// Count returns the state of the counter o at the given time, in Unix milliseconds.
func Count(o causal.Object, now int64) (Sum, error) {
	current := o.Current(now)
	s, err := SumOf(current.Siblings)
	if err != nil || len(current.Siblings) == len(o.Siblings) {
		return s, err
	}
	all, err := SumOf(o.Siblings)
	if err != nil {
		return nil, err
	}
	return all.afterExpiry(s), nil
}

// Added returns the encoded state of the counter o after applying the increment with dot d at the
// given time.
func Added(o causal.Object, now int64, d causal.Dot, increment []byte) ([]byte, error) {
	delta, err := DecodeDelta(increment)
	if err != nil {
		return nil, err
	}
	s, err := Count(o, now)
	if err != nil {
		return nil, err
	}
	return s.Add(d, delta).Append(nil), nil
}

// Swept returns the value of the tombstone with which the expiry sweep replaces the expired siblings of a counter.
func Swept(replaced []causal.Sibling) ([]byte, error) {
	s, err := SumOf(replaced)
	if err != nil {
		return nil, err
	}
	return s.afterExpiry(nil).Append(nil), nil
}

// afterExpiry returns what is left of s, the sum of all siblings: its removals, and the sum of the
// unexpired siblings.
//
// That may set a tally back to an earlier state, while another owner still has the later one. Such
// a tally gets an end marker. If its actor continued it, a removal of the later state would
// subtract increments that the tally no longer contains.
func (s Sum) afterExpiry(unexpired Sum) Sum {
	left := unexpired.Join(s.removals())
	var markers Sum
	for _, t := range s {
		i, isLeft := slices.BinarySearchFunc(left, t, compareTallies)
		if isLeft && left[i].At < t.At && t.Actor != restoreActor {
			markers = append(markers, t.endMarker())
		}
	}
	return left.Join(markers)
}

// removals returns only the part of s that has been removed.
func (s Sum) removals() (out Sum) {
	for _, t := range s {
		if t.RemovedAt > 0 {
			t.At = t.RemovedAt
			t.Sum = t.Removed
			out = append(out, t)
		}
	}
	return out
}

// A HyperLogLog keeps no record of being deleted, so copying a stale sketch into a new sibling
// could bring deleted elements back. A coordinator therefore adds to the stored sketch only after
// reading it from a majority of the owners. If that read fails, the coordinator leaves the sketch
// alone, and collects new elements in a separate sibling.

// unconfirmedMeta marks a HyperLogLog sibling that collects the elements added while no majority
// could be read. Its metadata key sorts before the one that causal.Object.Since uses.
var unconfirmedMeta = causal.Meta{Key: "b"}

// Unconfirmed splits the siblings of a HyperLogLog for a write whose majority read has failed. It
// returns the siblings that the write builds on, the siblings that it must not replace, and the
// metadata for the new sibling.
func Unconfirmed(current causal.Object) (gathered, kept []causal.Sibling, meta []causal.Meta) {
	for _, s := range current.Siblings {
		switch {
		case s.Tombstone:
		case slices.Contains(s.Meta, unconfirmedMeta):
			gathered = append(gathered, s)
		default:
			kept = append(kept, s)
		}
	}
	return gathered, kept, append([]causal.Meta{unconfirmedMeta}, current.Since()...)
}
