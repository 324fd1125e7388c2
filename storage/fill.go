package storage

import (
	"bytes"
	"slices"
)

// Fill declares that the engine has no keys in [lower, upper), and that the batch sets some. An engine can store
// such keys far more cheaply than others. In exchange, the batch is no longer atomic: the keys of all its filled
// ranges take effect together, after all earlier batches, but before the rest of the batch. So a reader may see
// them without the rest, and a crash may leave them without the rest. Lower and upper are copied.
func (b *Batch) Fill(lower, upper []byte) {
	b.fills = append(b.fills, Range{b.copy(lower), b.copy(upper)})
}

// Split separates the keys of the filled ranges from the rest of the batch. Filled has the sets of each range
// that has any, in the order of their keys. Applying filled and then rest has the same result as applying Ops.
// Where that would not hold, filled is empty: if ranges overlap, or if a key in one of them is deleted or set twice.
func (b *Batch) Split() (filled [][]Op, rest []Op) {
	if len(b.fills) == 0 {
		return nil, b.ops
	}
	ranges := slices.SortedFunc(slices.Values(b.fills), func(a, b Range) int { return bytes.Compare(a.Lower, b.Lower) })
	for i := 1; i < len(ranges); i++ {
		if bytes.Compare(ranges[i].Lower, ranges[i-1].Upper) < 0 {
			return nil, b.ops
		}
	}
	filled = make([][]Op, len(ranges))
	for _, op := range b.ops {
		switch i, isInside := rangeOf(ranges, op); {
		case !isInside:
			rest = append(rest, op)
		case op.Kind == OpSet:
			filled[i] = append(filled[i], op)
		default:
			return nil, b.ops
		}
	}
	for _, ops := range filled {
		slices.SortFunc(ops, func(a, b Op) int { return bytes.Compare(a.Key, b.Key) })
		for i := 1; i < len(ops); i++ {
			if bytes.Equal(ops[i-1].Key, ops[i].Key) {
				return nil, b.ops
			}
		}
	}
	return slices.DeleteFunc(filled, func(ops []Op) bool { return len(ops) == 0 }), rest
}

// rangeOf returns the first range in which op changes a key. The ranges are sorted, and don't overlap.
func rangeOf(ranges []Range, op Op) (index int, found bool) {
	// The candidate is the first range that ends above the key.
	i, _ := slices.BinarySearchFunc(ranges, op.Key, func(r Range, key []byte) int {
		if bytes.Compare(r.Upper, key) <= 0 {
			return -1
		}
		return 1
	})
	switch {
	case i == len(ranges):
		return 0, false
	case op.Kind == OpDeleteRange:
		return i, bytes.Compare(ranges[i].Lower, op.Value) < 0
	default:
		return i, bytes.Compare(ranges[i].Lower, op.Key) <= 0
	}
}
