package keyset

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/format/pageorder"
)

// A Place is a key's position in the order in which listings and backups read a keyset: by hash,
// then by name. The zero value is before all keys.
type Place struct {
	Hash uint32
	Name string
}

// PlaceOf returns the position of the named key in its keyset's listing order.
func PlaceOf(name string) Place { return Place{pageorder.HashOf(name), name} }

// Next returns the smallest position after p.
func (p Place) Next() Place { return Place{p.Hash, p.Name + "\x00"} }

func (p Place) compare(other Place) int {
	return cmp.Or(cmp.Compare(p.Hash, other.Hash), strings.Compare(p.Name, other.Name))
}

// HasShelf reports whether some of the keyset's keys are stored in pages. Such a keyset may have more
// keys than fit in memory.
func (g *Keyset) HasShelf() bool { return g.shelf.Len() > 0 }

// From yields the keys that exist at the given time, in listing order from position start. A
// yielded name may alias a loaded page, so retaining it keeps that page in memory.
func (g *Keyset) From(start Place, now time.Time) iter.Seq2[Place, Entry] {
	return func(yield func(Place, Entry) bool) {
		pass := func(at Place, e Entry) bool { return at.compare(start) < 0 || !e.isLive(now) || yield(at, e) }
		byPlace := func(a, b Entry) int { return PlaceOf(a.Name).compare(PlaceOf(b.Name)) }
		unshelved := slices.SortedFunc(slices.Values(g.entries), byPlace)
		for item := range g.shelf.From(start.Hash) {
			at := PlaceOf(item.Key)
			for ; len(unshelved) > 0 && PlaceOf(unshelved[0].Name).compare(at) < 0; unshelved = unshelved[1:] {
				if !pass(PlaceOf(unshelved[0].Name), unshelved[0]) {
					return
				}
			}
			if !pass(at, entryIn(item)) {
				return
			}
		}
		for _, e := range unshelved {
			if !pass(PlaceOf(e.Name), e) {
				return
			}
		}
	}
}

// Adopt overwrites the named keys of g with their entries in a transaction's working copy of the
// keyset. A listing inside the transaction thus sees the transaction's own writes.
func (g *Keyset) Adopt(names []string, copied *Keyset) {
	for _, name := range names {
		g.Put(copied.Entry(name))
	}
}
