// Package counters does the arithmetic of one vnode's counters. It refuses an increment that would
// overflow, adds up a counter's exactly-once increments for reads, and computes the sum that replaces the old ones.
//
// The package writes nothing. The caller reports every change of a record with [Counters.Update], and
// calls [Counters.Forget] when records vanish in any other way.
package counters
