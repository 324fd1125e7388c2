package view

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// The reader of a change feed may continue at an owner that joined after a key was deleted. That
// owner has to know of the deletion. So a vnode *retains* the tombstones of a type with a feed: it
// keeps them in its Merkle tree, like values. Anti-entropy sessions and moves then bring them to
// every owner.

// retainSteps is the number of steps in which the tombstone cutoff (RetainedSince) advances during
// one retention period.
const retainSteps = 8

// RetainedSince returns the cutoff for a bucket type with a change feed: tombstones from that time
// on are kept. The cutoff is at least two retention periods ago: one because a reader may lag that
// far, and one because a deletion may reach an owner late. It is rounded down, so that all owners
// change their Merkle trees at about the same moment.
//
// With last-write-wins, a tombstone must also beat the older writes that a linked site has not sent
// yet. So the tombstone stays until these writes have arrived. It then stays for one more
// retention, because the sites' clocks may differ.
func (v *View) RetainedSince(bucketType string) time.Time {
	return v.RetainedSinceAt(bucketType, v.Horizon())
}

// Horizon is what moves the result of RetainedSince: the time, and the progress of linked sites.
type Horizon struct {
	reached   time.Time
	heardUpTo map[string]time.Time
}

// IsZero reports whether h is the zero value.
func (h Horizon) IsZero() bool { return h.reached.IsZero() }

// Horizon returns the present horizon.
func (v *View) Horizon() Horizon { return Horizon{v.TimeReached, v.HeardUpTo} }

// RetainedSinceAt is RetainedSince for the given horizon.
func (v *View) RetainedSinceAt(bucketType string, h Horizon) time.Time {
	t := v.Types[bucketType]
	reached := h.reached.Add(-t.Feed.Retention)
	if heard, isLinked := h.heardUpTo[bucketType]; isLinked && t.LastWriteWins && heard.Before(reached) {
		reached = heard
	}
	return reached.Truncate(t.Feed.Retention / retainSteps).Add(-t.Feed.Retention)
}

// MaySweep reports whether an expired value may be deleted. The expiry is in Unix milliseconds. A
// part of a data type (CRDT) must stay until linked sites have delivered all writes that they made
// before the expiry. Such a write may have extended the part's lifetime, or may have to expire
// together with the part.
func (v *View) MaySweep(bucketType string, expiry int64) bool {
	heard, isLinked := v.HeardUpTo[bucketType]
	return !isLinked || !v.Types[bucketType].HasParts || expiry <= heard.UnixMilli()
}

// IsForgettable reports whether the Merkle tree may leave out o, the object of k. That requires
// that o is a deletion, that the vnode's version vector (seen) covers the deletion, and that
// nothing else needs the tombstone (see IsRetained).
func (v *View) IsForgettable(k replica.Key, o causal.Object, seen causal.Vector) bool {
	return o.Forgettable(seen) && !v.IsRetained(k, o)
}

// IsRetained reports whether o has a tombstone that is still needed by a change feed, by another
// site, or for the sum of a counter.
func (v *View) IsRetained(k replica.Key, o causal.Object) bool {
	t := v.Types[k.Type]
	// A counter's tombstone records the count that was deleted. If other sites share the type, keep
	// the tombstone forever: a site that was disconnected may send a concurrent increment whose
	// total still includes the deleted count.
	if t.IsShared &&
		slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return s.Tombstone && s.ValueSize > 0 }) {
		return true
	}
	if t.IsCounter && crdt.HasRemoval(o) {
		return true
	}
	return v.HasRecentTombstone(k, o)
}

// HasRecentTombstone reports whether k's type has a feed, and o has a tombstone that is not older than RetainedSince.
func (v *View) HasRecentTombstone(k replica.Key, o causal.Object) bool {
	if !v.Types[k.Type].Feed.IsOn() {
		return false
	}
	since := v.RetainedSince(k.Type)
	return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool {
		return s.Tombstone && !s.Time.Time().Before(since)
	})
}
