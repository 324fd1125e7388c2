package storage

import (
	"bytes"
	"slices"
)

// bulkLoadRange is a range that was passed to Batch.Fill.
type bulkLoadRange struct {
	Range
	call int // the ranges of one call of Fill have the same number
	sets []Op
}

// Fill marks the given ranges for bulk loading: the engine may write the batch's keys in them as
// tables. That is far cheaper than other writes if the engine has few keys in the ranges. The ranges
// are copied.
//
// The batch has the same result as without Fill, and a crash keeps all of it or nothing. But while
// Apply runs, a reader may see the keys in the ranges without the rest of the batch, and no other
// batch may change a key of this one.
func (b *Batch) Fill(ranges ...Range) {
	call := len(b.fills)
	for _, r := range ranges {
		b.fills = append(b.fills, bulkLoadRange{Range: Range{b.copy(r.Lower), b.copy(r.Upper)}, call: call})
	}
}

// IsFilled reports whether key lies in a range that was passed to Fill.
func (b *Batch) IsFilled(key []byte) bool {
	return slices.ContainsFunc(b.fills, func(r bulkLoadRange) bool {
		return bytes.Compare(r.Lower, key) <= 0 && bytes.Compare(key, r.Upper) < 0
	})
}

// Split separates the ops that can be bulk-loaded (see Fill) from the rest of the batch. filled has
// one non-empty slice per range, sorted by key. The ops of one Fill call stay in rest if they total
// fewer than bytesMin bytes.
//
// Applying filled and then rest must have the same effect as applying b.Ops(). So all ops stay in
// rest if ranges overlap, or if a key in a range is deleted or set twice.
func (b *Batch) Split(bytesMin int) (filled [][]Op, rest []Op) {
	if len(b.fills) == 0 || b.Size() < bytesMin {
		return nil, b.ops
	}
	ranges := slices.Clone(b.fills)
	slices.SortFunc(ranges, func(a, b bulkLoadRange) int { return bytes.Compare(a.Lower, b.Lower) })
	rest, ok := distribute(b.ops, ranges)
	if !ok {
		return nil, b.ops
	}
	sizes := make([]int, len(ranges)) // indexed by bulkLoadRange.call
	for _, r := range ranges {
		sizes[r.call] += SizeOf(r.sets)
	}
	for _, r := range ranges {
		if len(r.sets) > 0 && sizes[r.call] >= bytesMin {
			filled = append(filled, r.sets)
		} else {
			rest = append(rest, r.sets...)
		}
	}
	return filled, rest
}

// distribute assigns each OpSet to the range that contains its key, and returns the other ops. The
// ranges are sorted. It reports false if the order of the ops in a range matters.
func distribute(ops []Op, ranges []bulkLoadRange) (rest []Op, ok bool) {
	for i := 1; i < len(ranges); i++ {
		if bytes.Compare(ranges[i].Lower, ranges[i-1].Upper) < 0 {
			return nil, false
		}
	}
	for _, op := range ops {
		switch r := rangeOf(ranges, op); {
		case r == nil:
			rest = append(rest, op)
		case op.Kind == OpSet:
			r.sets = append(r.sets, op)
		default:
			return nil, false
		}
	}
	for _, r := range ranges {
		slices.SortFunc(r.sets, func(a, b Op) int { return bytes.Compare(a.Key, b.Key) })
		for i := 1; i < len(r.sets); i++ {
			if bytes.Equal(r.sets[i-1].Key, r.sets[i].Key) {
				return nil, false
			}
		}
	}
	return rest, true
}

// rangeOf returns the first range in which op changes a key, or nil. The ranges are sorted, and don't overlap.
func rangeOf(ranges []bulkLoadRange, op Op) *bulkLoadRange {
	// The candidate is the first range that ends above the key.
	i, _ := slices.BinarySearchFunc(ranges, op.Key, func(r bulkLoadRange, key []byte) int {
		if bytes.Compare(r.Upper, key) <= 0 {
			return -1
		}
		return 1
	})
	if i == len(ranges) {
		return nil
	}
	r := &ranges[i]
	startsInside := bytes.Compare(r.Lower, op.Key) <= 0
	reachesInto := op.Kind == OpDeleteRange && bytes.Compare(r.Lower, op.Value) < 0
	if startsInside || reachesInto {
		return r
	}
	return nil
}
