package vnode

import (
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/history"
)

// newSibling returns the sibling that a write with the context ctx adds to the old object (before). The sibling has the next
// dot, and a later timestamp than the old siblings. NewSibling also returns the old siblings that the write must not replace
// (see setValue).
func (p *partition) newSibling(as history.Side, class int, before causal.Object, ctx causal.Context, m *replica.Coordinate) (causal.Sibling, []causal.Sibling, error) {
	w := &m.Write
	stamp := p.history.Stamp(before.Siblings)
	s := causal.Sibling{
		Dot: p.history.NextDot(as, class), Tombstone: w.Delete, ContentType: w.ContentType, Meta: w.Meta,
		Time: stamp, Request: w.Request, Expiry: w.Expiry, Once: w.Once,
	}
	kept, err := setValue(&s, before, ctx, m, p.view.TimeReached.UnixMilli())
	s.ValueSize = len(s.Value)
	return s, kept, err
}

// needsMajority reports whether the write builds on a stored value that a majority of the owners has to confirm first. Other
// owners may have removed that value, extended its expiry, or let it expire. A counter without an expiry needs no majority,
// because its tombstones record the removed amounts.
func needsMajority(before causal.Object, w *replica.Write) bool {
	return w.Change.Accumulates() && !w.Delete && slices.ContainsFunc(before.Siblings, func(s causal.Sibling) bool {
		return !s.Tombstone && (w.Change == crdt.Observe || w.Expiry != 0 || s.Expiry != 0)
	})
}

// setValue computes the value of s, the sibling that a write adds to the old object (before). If s should build on old siblings
// that no majority of owners has confirmed, it leaves their values out, and returns these siblings for the caller to keep.
// The time now is in Unix milliseconds.
func setValue(s *causal.Sibling, before causal.Object, ctx causal.Context, m *replica.Coordinate, now int64) (kept []causal.Sibling, err error) {
	switch w := &m.Write; {
	case w.Change == crdt.Increment && w.IsSweep():
		s.Value, err = crdt.Swept(replaced(before, ctx))
	case w.Change == crdt.Increment && w.Delete:
		s.Value, err = crdt.Removed(replaced(before, ctx), w.Value)
	case m.LastWriteWins && w.IsSweep():
		s.Meta = causal.SweepMeta(replaced(before, ctx))
	case w.Delete:
	case w.Change == crdt.Increment:
		s.Meta = before.Current(now).Since()
		s.Value, err = crdt.Added(before, now, s.Dot, w.Value)
	case w.Change == crdt.Observe:
		current := before.Current(now)
		s.Meta = current.Since()
		if m.Present != nil && m.Present[0] == nil {
			current.Siblings, kept, s.Meta = crdt.Unconfirmed(current)
		}
		s.Value, err = w.Change.Value(current.Siblings, w.Value)
	default:
		s.Value = w.Value
	}
	return kept, err
}

// replaced returns the siblings of before that a write with the context ctx replaces.
func replaced(before causal.Object, ctx causal.Context) []causal.Sibling {
	return slices.DeleteFunc(slices.Clone(before.Siblings), func(s causal.Sibling) bool { return !ctx.Covers(s.Dot) })
}

// kindOf returns the kind of a sibling. In an object with exactly-once writes, only siblings of the same kind replace each
// other. "Enabled" and "disabled" are different kinds, because a flag counts as enabled if any of its siblings says so.
func kindOf(s *causal.Sibling) string {
	switch {
	case s.Tombstone:
		return "deletion"
	case string(s.Value) == string(crdt.Enabled), string(s.Value) == string(crdt.Disabled):
		return string(s.Value)
	}
	return ""
}
