package paged

// Concat returns s with the given sequence appended. The appended sequence must be entirely in
// memory.
func (s Seq) Concat(more Seq) Seq {
	s.root = treeOf(append(s.pieces(), more.pieces()...))
	return s
}

// SeqReplacer is a Mover that replaces each paged sequence. For a map, it replaces the underlying sequence.
type SeqReplacer struct {
	// Replace returns the replacement for a sequence. All pages of the replacement must be in Source.
	Replace func(Seq) Seq
	Source  Source
}

// Seq implements [Mover].
func (g SeqReplacer) Seq(s Seq) Seq {
	if !s.IsPaged() {
		return s
	}
	return Seq{g.Replace(s).root, g.Source}
}

// Map implements [Mover].
func (g SeqReplacer) Map(m Map) Map { return Map{g.Seq(m.items)} }
