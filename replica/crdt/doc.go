// Package crdt implements data types whose concurrent changes merge by themselves: counters, sets, maps,
// registers, flags and HyperLogLogs.
//
// An object of a data type consists of *parts* (see [Part]): an element of a set, a field of a map,
// a counter. Each part is a [causal.Object] of its own, in the partition of the whole object. It
// has its own siblings and context, and is stored, compared and moved like any other object. So a
// change costs as much as its part, however large the whole object is, and parts are merged by
// [causal.Merge] alone.
//
// An element or a field exists as long as its part has a sibling that is not a tombstone. A removal
// replaces the siblings that its context covers; an element that is added at the same time stays.
// This is an observed-remove set (Shapiro et al., "A comprehensive study of Convergent and
// Commutative Replicated Data Types", INRIA 7506, 2011, section 3.3.5). Its tombstones are removed
// like all others.
//
// The siblings of a counter, a register, a flag or a HyperLogLog are states. This package joins
// them into one value.
package crdt
