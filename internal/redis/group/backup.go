package group

import (
	"bytes"
	"slices"
	"time"
)

// Saved returns what a backup keeps of the group: the keys that exist at a time, without their stamps. It is nil if there are none.
func (g *Group) Saved(now time.Time) *Group {
	live := g.Live(now)
	if len(live) == 0 {
		return nil
	}
	for i := range live {
		live[i].Stamp = 0
	}
	return &Group{entries: live, bytes: SizeOf(live)}
}

// restore takes a StepAdd or a StepReplace.
func (r *Round) restore(s *Step) Result {
	g := r.group
	if len(g.Ledger.Intents) > 0 {
		return r.draft.blockedBy(&g.Ledger.Intents[0])
	}
	writes := slices.DeleteFunc(slices.Clone(s.Entries), func(e Entry) bool { return isSameKey(e, g.Entry(e.Name)) })
	if s.Kind == StepReplace {
		writes = append(s.removals(g.Live(r.draft.Earliest)), writes...)
	}
	if len(writes) == 0 {
		return Result{Outcome: Equal}
	}
	if s.Kind == StepAdd {
		if writes = slices.DeleteFunc(writes, func(e Entry) bool { return g.Entry(e.Name).HasValue() }); len(writes) == 0 {
			return Result{Outcome: Kept}
		}
	}
	if !r.hasRoomFor(writes) {
		return Result{Outcome: TooLarge}
	}
	for _, e := range writes {
		r.write(e)
	}
	return Result{}
}

// removals returns the writes that remove those of the live keys which a StepReplace concerns and does not bring. The last key
// comes first, because a group removes its last entry fastest.
func (s *Step) removals(live []Entry) (writes []Entry) {
	for _, e := range slices.Backward(live) {
		_, isNamed := slices.BinarySearch(s.Names, e.Name)
		if _, isBrought := search(s.Entries, e.Name); !isBrought && (isNamed || len(s.Names) == 0) {
			writes = append(writes, Entry{Name: e.Name})
		}
	}
	return writes
}

// Names returns the names of all keys of the group in order, also of those that have expired.
func (g *Group) Names() (names []string) {
	for _, e := range g.entries {
		if e.HasValue() {
			names = append(names, e.Name)
		}
	}
	return names
}

func isSameKey(a, b Entry) bool {
	return a.Name == b.Name && a.ExpiresAt == b.ExpiresAt && bytes.Equal(a.appendValue(nil), b.appendValue(nil))
}
