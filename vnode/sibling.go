package vnode

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/history"
)

// newSibling returns the sibling that a write adds to the old object (before). The sibling gets the
// vnode's next dot, and a later timestamp than the old siblings. The second result lists the old
// siblings that the write must keep (see setValue).
func (pl *writePlanner) newSibling(
	as history.VnodeRole, class int, before causal.Object, ctx causal.Context, m *replica.Coordinate,
) (causal.Sibling, []causal.Sibling, error) {
	w := &m.Write
	stamp := pl.history.Stamp(before.Siblings)
	s := causal.Sibling{
		Dot: pl.history.NextDot(as, class), Tombstone: w.Delete, ContentType: w.ContentType, Meta: w.Meta,
		Time: stamp, Request: w.Request, Expiry: w.Expiry, Once: w.Once,
	}
	kept, err := setValue(&s, before, ctx, m, pl.view.TimeReached.UnixMilli())
	s.ValueSize = len(s.Value)
	return s, kept, err
}

// needsMajority reports whether w builds on a stored value that a majority of the owners must
// confirm first. The local value may be stale: other owners may have removed it, or may have a
// different expiry for it. A counter without an expiry is exempt, because its tombstones record the
// removed amounts, so a later merge corrects the sum.
func needsMajority(before causal.Object, w *replica.Write) bool {
	return w.Change.Accumulates() && !w.Delete && slices.ContainsFunc(before.Siblings, func(s causal.Sibling) bool {
		return !s.Tombstone && (w.Change == crdt.Observe || w.Expiry != 0 || s.Expiry != 0)
	})
}

// setValue computes the value of s, the sibling that a write adds to the old object (before). Some
// writes build on the old siblings' values, and read them from a majority of owners first. If
// that read has failed, setValue returns the siblings that the caller must keep beside s. The
// argument now is in Unix milliseconds.
func setValue(
	s *causal.Sibling, before causal.Object, ctx causal.Context, m *replica.Coordinate, now int64,
) (kept []causal.Sibling, err error) {
	isUnconfirmed := m.Present != nil && m.Present[0] == nil
	switch w := &m.Write; {
	case w.Change == crdt.Increment && w.IsSweep():
		s.Value, err = crdt.Swept(replaced(before, ctx))
	case w.Change == crdt.Increment && w.Delete:
		s.Value, err = crdt.Removed(replaced(before, ctx), w.Value)
	case m.LastWriteWins && w.IsSweep():
		s.Meta = causal.SweepMeta(replaced(before, ctx))
	case w.Delete:
	case w.Change == crdt.Increment:
		current := before.Current(now)
		s.Meta = current.Since()
		if isUnconfirmed {
			kept = expiredCounts(before, current)
		}
		s.Value, err = crdt.Added(before, now, s.Dot, w.Value)
	case w.Change == crdt.Observe:
		current := before.Current(now)
		s.Meta = current.Since()
		if isUnconfirmed {
			current.Siblings, kept, s.Meta = crdt.Unconfirmed(current)
		}
		s.Value, err = w.Change.Value(current.Siblings, w.Value)
	default:
		s.Value = w.Value
	}
	return kept, err
}

// expiredCountsMax bounds the expired siblings of a counter. An isolated owner would otherwise add
// one with each expiry.
const expiredCountsMax = 8

// expiredCounts returns the newest values of the counter o that are not current, in the order of
// their dots. They still count if an increment that this vnode has missed has prolonged them.
func expiredCounts(o, current causal.Object) []causal.Sibling {
	expired := slices.DeleteFunc(slices.Clone(o.Siblings), func(s causal.Sibling) bool {
		return s.Tombstone || current.HasDot(s.Dot)
	})
	slices.SortFunc(expired, func(a, b causal.Sibling) int { return cmp.Compare(b.Time, a.Time) })
	expired = expired[:min(len(expired), expiredCountsMax)]
	slices.SortFunc(expired, func(a, b causal.Sibling) int { return a.Dot.Compare(b.Dot) })
	return expired
}

// replaced returns the siblings that a write replaces: those in the old object (before) that the
// write's context covers.
func replaced(before causal.Object, ctx causal.Context) []causal.Sibling {
	return slices.DeleteFunc(slices.Clone(before.Siblings), func(s causal.Sibling) bool { return !ctx.Covers(s.Dot) })
}

// kindOf returns the kind of a sibling. In an object with exactly-once writes, only siblings of the
// same kind replace each other. "Enabled" and "disabled" are different kinds, because a flag counts
// as enabled if any of its siblings says so.
func kindOf(s *causal.Sibling) string {
	switch {
	case s.Tombstone:
		return "deletion"
	case string(s.Value) == string(crdt.Enabled), string(s.Value) == string(crdt.Disabled):
		return string(s.Value)
	}
	return ""
}
