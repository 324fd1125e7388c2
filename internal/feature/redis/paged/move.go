package paged

import (
	"slices"

	"github.com/ringd/ringd/internal/format/pageorder"
)

// A Mover transforms each sequence and map of a value, for example by moving it into pages.
type Mover interface {
	Seq(Seq) Seq
	Map(Map) Map
}

// Visitor is a Mover that inspects each sequence without changing it. For a map, it is called with
// the underlying sequence.
type Visitor func(Seq)

// Seq implements [Mover].
func (v Visitor) Seq(s Seq) Seq {
	v(s)
	return s
}

// Map implements [Mover].
func (v Visitor) Map(m Map) Map { return Map{v.Seq(m.items)} }

// IntoMemory is a Mover that loads all items, so that the result has no pages.
type IntoMemory struct{}

// Seq implements [Mover].
func (IntoMemory) Seq(s Seq) Seq {
	items := slices.Collect(s.All())
	return SeqOf(len(items), func(i int) Item { return items[i] })
}

// Map implements [Mover].
func (IntoMemory) Map(m Map) Map { return Map{m.sortedBy(func(key string) string { return key })} }

// IntoStore is a Mover that writes a sequence's items to new pages in Store until its in-memory
// root is small. Existing pages that belong to another store are copied.
type IntoStore struct {
	Store Store
	// LeavesNoItems moves all items into pages. Otherwise some may stay in the root.
	LeavesNoItems bool
}

// Seq implements [Mover].
func (into IntoStore) Seq(s Seq) Seq {
	w, pieces := pageWriter{Seq{source: into.Store}, into.Store}, s.pieces()
	if !s.IsIn(into.Store) {
		w.copyPages(s, pieces)
	}
	changesMax := rootBytes
	if into.LeavesNoItems {
		changesMax = 0
	}
	return Seq{treeOf(w.fitRoot(pieces, changesMax)), into.Store}
}

// Map implements [Mover].
func (into IntoStore) Map(m Map) Map {
	if !m.IsPaged() {
		m.items = m.sortedBy(func(key string) string { return withHash(pageorder.HashOf(key), key) })
	}
	return Map{into.Seq(m.items)}
}
