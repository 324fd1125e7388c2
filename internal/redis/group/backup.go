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
	if len(g.Intents) > 0 {
		return g.Intents[0].blocks(r.draft.Earliest)
	}
	if slices.EqualFunc(g.Live(r.draft.Earliest), s.Entries, isSameKey) {
		return Result{Outcome: Equal}
	}
	wanted := s.Entries
	if s.Kind == StepReplace {
		g.removeIf(Entry.HasValue)
	} else {
		wanted = slices.DeleteFunc(slices.Clone(wanted), func(e Entry) bool { return g.Entry(e.Name).HasValue() })
		if len(wanted) == 0 {
			return Result{Outcome: Kept}
		}
		if !r.hasRoomFor(wanted) {
			return Result{Outcome: TooLarge}
		}
	}
	for _, e := range wanted {
		r.write(e)
	}
	r.hasEffect = true
	return Result{}
}

func isSameKey(a, b Entry) bool {
	return a.Name == b.Name && a.ExpiresAt == b.ExpiresAt && bytes.Equal(a.appendValue(nil), b.appendValue(nil))
}
