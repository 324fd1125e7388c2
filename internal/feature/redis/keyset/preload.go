package keyset

import (
	"iter"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A preloader is a paged.Store with a cache.
type preloader interface {
	// Preload warms the page cache by calling load(i) concurrently for each i in [0, n). It may call
	// load twice with the same i.
	Preload(n int, load func(i int))
}

// preloadMin and preloadMax bound the number of keys whose pages are prefetched together. With more
// keys, the pages might evict each other from the cache.
const preloadMin, preloadMax = 8, 64

// loading yields the items, prefetching the pages of g that hold their keys. Keys are scattered
// over the pages, so without prefetching a command with many keys would wait for one page load
// after another.
func loading[T any](g *Keyset, items []T, nameOf func(T) string, yield func(T) bool) {
	for some := range slices.Chunk(items, preloadMax) {
		if p, ok := g.Pages.(preloader); ok && len(some) >= preloadMin && g.shelf.HasPages() {
			p.Preload(len(some), func(i int) {
				defer paged.Catch(new(error)) // ignore the error: the caller's own lookup will report it
				g.shelf.Get(nameOf(some[i]))
			})
		}
		for _, item := range some {
			if !yield(item) {
				return
			}
		}
	}
}

func (g *Keyset) loadingNames(names []string) iter.Seq[string] {
	return func(yield func(string) bool) { loading(g, names, func(name string) string { return name }, yield) }
}

func (g *Keyset) loadingEntries(entries []Entry) iter.Seq[Entry] {
	return func(yield func(Entry) bool) { loading(g, entries, func(e Entry) string { return e.Name }, yield) }
}
