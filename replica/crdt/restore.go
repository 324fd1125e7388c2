package crdt

import (
	"fmt"
	"math/big"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// restoreActor is the reserved actor under which a counter's restored value is recorded. The actors
// of vnodes are random 64-bit numbers, so a collision is unlikely.
const restoreActor causal.Actor = 1

// restoredBitsMax is the maximum bit length of a restored counter value, which bounds the number of
// tallies needed to hold it. It allows 32 times the range of an int64.
const restoredBitsMax = 68

// Restored returns a state that removes all increments in s and sets the counter to total.
// Increments that are not in s survive a later join.
//
// Unlike an increment, a restore is safe to repeat. All restores write to the same tallies, and use
// the current time as their dot counter. So when two are joined, only the later one counts.
func (s Sum) Restored(total *big.Int, now time.Time) (Sum, error) {
	if total.BitLen() > restoredBitsMax {
		return nil, fmt.Errorf("restoring counter: the count has %d bits, above the limit of %d",
			total.BitLen(), restoredBitsMax)
	}
	// The time serves as the dot counter, which must exceed each Tally.From below (1, 2, ...). The
	// minimum of one second ensures that even if the clock is wrong.
	at := uint64(max(now.UnixNano(), int64(time.Second)))
	for _, t := range s {
		if t.Actor == restoreActor {
			at = max(at, t.At+1)
		}
	}
	var tallies Sum
	for rest := new(big.Int).Set(total); len(tallies) == 0 || rest.Sign() != 0; {
		share := int64(rest.Sign()) * tallySumMax
		if rest.CmpAbs(big.NewInt(tallySumMax)) < 0 {
			share = rest.Int64()
		}
		rest.Sub(rest, big.NewInt(share))
		// All restores reuse the same tallies, and some owner may still hold an earlier one that is marked
		// as removed. A newer RemovedAt, with Removed at 0, keeps a merge from subtracting that old amount.
		tallies = append(tallies, Tally{
			Actor:     restoreActor,
			From:      uint64(len(tallies) + 1),
			RemovedAt: at,
			At:        at + 1,
			Sum:       share,
		})
	}
	return s.Remove().Join(tallies), nil
}

// JoinedSketch returns the encoding of one HyperLogLog that has the elements of all siblings. The error is
// causal.ErrMalformed, or ErrPrecision if a sibling has another precision than the given one.
func JoinedSketch(precision int, siblings []causal.Sibling) ([]byte, error) {
	empty, err := Sketch(precision, nil)
	if err != nil {
		return nil, err
	}
	return joinSketches(siblings, empty)
}
