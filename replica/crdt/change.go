package crdt

import (
	"fmt"

	"github.com/ringd/ringd/replica/causal"
)

// Change is the operation with which a coordinator applies a write's value to a [Part] of a CRDT.
type Change uint8

// The values of Change. All except Put replace every sibling that the coordinator stores, even
// those that the client has not read.
const (
	// Put stores the value as it is, replacing the siblings that the write's causal context covers. It
	// is for plain values, and for a client's context with the value of a flag that loses in a conflict.
	Put Change = iota
	// Assign is for elements, registers and flags. The value is stored as it is.
	Assign
	// Increment is for counters. The value is an increment (AppendDelta).
	Increment
	// Observe is for HyperLogLogs. The value is a sketch, which is joined with the stored one.
	Observe
)

// ChangeMax is the highest Change.
const ChangeMax = Observe

// Blind reports whether c replaces all siblings at the coordinator, including those that the client
// has not read.
func (c Change) Blind() bool { return c != Put }

// Accumulates reports whether the change builds on the stored value.
func (c Change) Accumulates() bool { return c == Increment || c == Observe }

// Value returns the bytes to store for a write. For Observe, it merges value with the sketches in
// the stored siblings, before. Otherwise it returns value unchanged; for an increment, use [Added].
// The error is causal.ErrMalformed, or ErrPrecision if two sketches have different precisions.
func (c Change) Value(before []causal.Sibling, value []byte) ([]byte, error) {
	if c == Observe {
		return joinSketches(before, value)
	}
	return value, nil
}

// Removed returns the value of the tombstone that replaces the given siblings of a counter. The
// second argument is the encoded state that the client had read. The tombstone records the removed
// counts, so that a concurrent increment can't resurrect them.
func Removed(replaced []causal.Sibling, read []byte) ([]byte, error) {
	s, err := SumOf(replaced)
	if err != nil {
		return nil, err
	}
	known, err := DecodeSum(read)
	if err != nil {
		return nil, err
	}
	return s.Join(known).Remove().Append(nil), nil
}

// SumOf joins the siblings of a counter, tombstones included. A counter that has only tombstones is 0.
func SumOf(siblings []causal.Sibling) (Sum, error) {
	var all Sum
	for _, s := range siblings {
		sum, err := DecodeSum(s.Value)
		if err != nil {
			return nil, fmt.Errorf("reading counter sibling %v: %w", s.Dot, err)
		}
		all = all.Join(sum)
	}
	return all, nil
}

// Latest returns the value of a register. Its siblings compete like those of a key with
// last-write-wins: see [causal.Object.Winner]. At least one sibling must not be a tombstone.
func Latest(siblings []causal.Sibling) []byte {
	return causal.Object{Siblings: siblings}.WithoutTombstones().Winner().Value
}

// The values of a flag's siblings.
var (
	Enabled  = []byte{1}
	Disabled = []byte{0}
)

// IsEnabled returns the value of a flag. If the flag was enabled and disabled concurrently, the
// enable wins unless disableWins is set.
func IsEnabled(siblings []causal.Sibling, disableWins bool) bool {
	on, off := false, false
	for _, s := range siblings {
		switch {
		case s.Tombstone:
		case string(s.Value) == string(Enabled):
			on = true
		default:
			off = true
		}
	}
	return on && !(off && disableWins)
}
