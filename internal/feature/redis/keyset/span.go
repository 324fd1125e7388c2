package keyset

import (
	"iter"

	"github.com/ringd/ringd/internal/feature/redis/command"
)

// A Span is like a [Round], for commands that use several keysets. Its caller stores all changes in one
// joint write, on the condition that none of the keysets in [Span.Keysets] has changed. Each batch has
// its stored result in its own keyset, where any runner finds it.
type Span struct {
	world Environment
	load  func(ID) *Keyset
	// rounds has an entry for each keyset that was asked for. It is nil if load has refused the keyset.
	rounds map[ID]*Round
}

// NewSpan returns a span that modifies the results of load in place. That function is called at most once
// for each keyset, and returns nil if commands can't use it.
func NewSpan(w Environment, load func(ID) *Keyset) *Span {
	return &Span{world: w, load: load, rounds: make(map[ID]*Round)}
}

// seedsPerRound keeps the rounds of a span from using the same seeds.
const seedsPerRound = 1 << 32

func (s *Span) roundOf(id ID) *Round {
	r, isKnown := s.rounds[id]
	if isKnown {
		return r
	}
	if g := s.load(id); g != nil {
		s.world.Seed += seedsPerRound
		r = NewRound(id, g, s.world)
		r.draft.Keysets = s
	}
	s.rounds[id] = r
	return r
}

// Find implements Finder.
func (s *Span) Find(key command.Key) *Keyset {
	if r := s.roundOf(Of(key)); r != nil {
		return r.keyset
	}
	return nil
}

// Execute is like [Round.Execute], for a batch that has only steps of the kind StepRun.
func (s *Span) Execute(b *Batch) (BatchResult, error) {
	if r := s.roundOf(b.Keyset); r != nil {
		return r.Execute(b)
	}
	return b.Returned(), nil
}

// Keysets yields the keysets on which the results depend, and whether each has to be written.
func (s *Span) Keysets() iter.Seq2[ID, bool] {
	return func(yield func(ID, bool) bool) {
		for id, r := range s.rounds {
			if r != nil && !yield(id, r.hasChanged || r.IsEdited()) {
				return
			}
		}
	}
}

// NeedsPages reports whether a keyset has become too large to be stored without pages.
func (s *Span) NeedsPages() bool {
	for _, r := range s.rounds {
		if r != nil && r.IsEdited() && r.keyset.bytes > plainBytesMax {
			return true
		}
	}
	return false
}
