package history

import (
	"slices"

	"github.com/ringd/ringd/causal"
)

// The methods in this file serve package hints, which hands the writes of the side Fallback over to their owners.

// SeenAsFallback returns a vector that covers the writes which the vnode has coordinated as a fallback.
func (h *History) SeenAsFallback() causal.Vector { return h.sides[Fallback].merged() }

// IsRecentFallback reports whether a is an actor of the side Fallback that was created since the start, or whose record
// was loaded at the start.
func (h *History) IsRecentFallback(a causal.Actor) bool { return h.sides[Fallback].recent[a] }

func (h *History) noteRecent(as Side, a causal.Actor) {
	if as != Fallback {
		return
	}
	s := &h.sides[as]
	if s.recent == nil {
		s.recent = make(map[causal.Actor]bool)
	}
	s.recent[a] = true
}

// RetireFallbackIfIn retires the actors of the side Fallback if context has an entry for one of them.
func (h *History) RetireFallbackIfIn(context causal.Vector) {
	s := &h.sides[Fallback]
	if slices.ContainsFunc(s.actors, func(a actor) bool { return a.id != 0 && context.Get(a.id) > 0 }) {
		s.retire()
	}
}

// EraseFallbackActors retires the actors of the side Fallback, and erases them from their records. After the next start,
// IsRecentFallback is false for them.
func (h *History) EraseFallbackActors() {
	h.sides[Fallback].retire()
	h.saveSeen()
	for class := 1; class <= h.view.ClassesStored(); class++ {
		h.batch.Set(h.actorKey(Fallback, class), actorRecord{clock: h.clock, startCount: h.group.config.StartCount}.encode())
	}
}
