package paged

import (
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/format/pageorder"
)

// A Map is an immutable set of items with distinct keys. The zero value is empty.
//
// A map in memory is ordered by its keys. A paged one is ordered by their hashes, so that a number
// can serve as the cursor of a scan.
type Map struct {
	// items holds the map's items in order. In a paged map, each key is prefixed with its hash.
	items Seq
}

const hashBytes = 4

func withHash(hash uint32, key string) string {
	return string(binary.BigEndian.AppendUint32(make([]byte, 0, hashBytes), hash)) + key
}

// MapOf returns a Map of the given items, which must be in memory and sorted by key.
func MapOf(items Seq) Map { return Map{items} }

// Len returns the number of items.
func (m Map) Len() int { return m.items.Len() }

// Bytes returns the total size of the items, as defined by [Seq.Bytes].
func (m Map) Bytes() int { return m.items.Bytes() }

// IsPaged reports whether the map belongs to a page store. A paged map may still be too small to
// have pages.
func (m Map) IsPaged() bool { return m.items.IsPaged() }

// HasPages reports whether any item is in a page.
func (m Map) HasPages() bool { return m.items.root.hasSpans() }

// At returns the i'th item in the map's order.
func (m Map) At(i int) Item { return m.plain(m.items.At(i)) }

// All yields the items in the map's order.
func (m Map) All() iter.Seq[Item] { return m.From(0) }

// From yields the items of a paged map whose hashes are at least the given one. For a map that is
// not paged, it yields all items.
func (m Map) From(hash uint32) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		from := 0
		if m.IsPaged() && hash > 0 {
			from = m.items.Seek(withHash(hash, ""))
		}
		m.items.walk(from, m.Len(), false, func(item Item) bool { return yield(m.plain(item)) })
	}
}

// Get returns the data stored under key, and whether key is present.
func (m Map) Get(key string) (data string, found bool) {
	_, item, found := m.find(key)
	return item.Data, found
}

// With returns a copy of m in which key maps to data.
func (m Map) With(key, data string) Map {
	i, item, found := m.find(key)
	item.Data = data
	if found {
		return Map{m.items.Replace(i, item)}
	}
	return Map{m.items.Insert(i, item)}
}

// Without returns a copy of m with key removed.
func (m Map) Without(key string) Map {
	if i, _, found := m.find(key); found {
		return Map{m.items.Remove(i)}
	}
	return m
}

// find returns the position and the stored item of key in m.items. If the key is missing, it
// returns the insertion point and an item without data.
func (m Map) find(key string) (position int, _ Item, found bool) {
	if m.IsPaged() {
		key = withHash(pageorder.HashOf(key), key)
	}
	if position = m.items.Seek(key); position < m.Len() {
		if item := m.items.At(position); item.Key == key {
			return position, item, true
		}
	}
	return position, Item{Key: key}, false
}

func (m Map) plain(item Item) Item {
	if m.IsPaged() {
		item.Key = item.Key[min(hashBytes, len(item.Key)):]
	}
	return item
}

// sortedBy returns an in-memory copy of the items, with rename applied to each key, sorted by the
// new keys.
func (m Map) sortedBy(rename func(key string) string) Seq {
	items := make([]Item, 0, m.Len())
	for item := range m.All() {
		items = append(items, Item{rename(item.Key), item.Data})
	}
	slices.SortFunc(items, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	return SeqOf(len(items), func(i int) Item { return items[i] })
}
