package keyset

import (
	"cmp"
	"iter"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A keyset with many keys keeps most of them on its shelf: a map that is stored in separate pages
// and loaded on demand. Writing a key moves it from the shelf back to Keyset.entries.

const (
	// These limits spare a hot key a page write on every update. An entry of at least bulkyBytes is
	// not moved into pages until its keyset has been written idleMax times without changing it.
	// bulkyBytesMax limits the total size of the entries held back in this way.
	bulkyBytes    = 1 << 10
	bulkyBytesMax = 64 << 10
	idleMax       = 4
)

// shelved looks name up among the keys that are stored in pages. If it is not there, only Name is
// set in the result.
func (g *Keyset) shelved(name string) Entry {
	if data, ok := g.shelf.Get(name); ok {
		return entryIn(paged.Item{Key: name, Data: data})
	}
	return Entry{Name: name}
}

func entryIn(item paged.Item) Entry { return (&decoder{rest: []byte(item.Data)}).nameless(item.Key) }

func (g *Keyset) unshelve(name string) {
	if _, isOff := search(g.entries, name); !isOff {
		g.shelf = g.shelf.Without(name)
	}
}

// all yields all entries, in no order.
func (g *Keyset) all() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for _, e := range g.entries {
			if !yield(e) {
				return
			}
		}
		g.shelf.All()(func(item paged.Item) bool { return yield(entryIn(item)) })
	}
}

// settleShelf moves the entries of a large keyset to its shelf (its map of keys stored in pages). If
// the keyset has become small again, it moves them all back.
func (g *Keyset) settleShelf() {
	switch {
	case !g.shelf.IsPaged() && (len(g.entries) < 2 || g.bytes <= plainBytesMax):
		return
	case g.shelf.Bytes()+g.bytes <= plainBytesMax/2:
		g.entries = slices.Collect(g.all())
		g.shelf = paged.Map{}
	default:
		g.shelveIdle()
	}
	slices.SortFunc(g.entries, compareNames)
	g.bytes = SizeOf(g.entries)
}

// shelveIdle moves small and idle entries from g.entries into pages. It leaves g.entries unsorted.
func (g *Keyset) shelveIdle() {
	rank := func(e Entry) int {
		if e.IsPaged() { // move large values out last, so that a job queue is not displaced by its jobs' keys
			return e.idle - idleMax
		}
		return e.idle
	}
	slices.SortFunc(g.entries, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.size(), b.size()))
	})
	var kept []Entry
	bytesLeft := bulkyBytesMax
	for e := range g.loadingEntries(g.entries) {
		if size := e.size(); size >= bulkyBytes && size <= bytesLeft && e.idle < idleMax {
			e.idle++
			kept, bytesLeft = append(kept, e), bytesLeft-size
		} else {
			g.shelf = g.shelf.With(e.Name, string(appendNameless(nil, e)))
		}
	}
	g.entries = kept
	g.shelf = paged.IntoStore{Store: g.Pages}.Map(g.shelf)
}
