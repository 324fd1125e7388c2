package value

import (
	"iter"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// StreamRange is a range of a stream's entries, groups, consumers or deliveries. Its elements are loaded
// lazily.
type StreamRange[T any] struct {
	items    paged.Seq
	from, to int
	read     func(paged.Item) T
}

// runBetween returns the items whose keys consist of prefix followed by a stream id in [first,
// last].
func runBetween[T any](items paged.Seq, prefix string, first, last StreamID, read func(paged.Item) T) StreamRange[T] {
	from := items.Seek(prefix + first.key())
	return StreamRange[T]{items, from, max(from, items.Seek(prefix+last.key()+"\x00")), read}
}

// Len returns the number of elements in the range.
func (r StreamRange[T]) Len() int { return r.to - r.from }

// At returns the i'th element of the range.
func (r StreamRange[T]) At(i int) T { return r.read(r.items.At(r.from + i)) }

// First returns the range limited to its first count elements.
func (r StreamRange[T]) First(count int64) StreamRange[T] {
	r.to = r.from + int(min(count, int64(r.Len())))
	return r
}

// Last returns the range limited to its last count elements.
func (r StreamRange[T]) Last(count int64) StreamRange[T] {
	r.from = r.to - int(min(count, int64(r.Len())))
	return r
}

// All yields the elements in order.
func (r StreamRange[T]) All() iter.Seq[T] { return each(r.items.Between(r.from, r.to), r.read) }

// Backward yields the elements in reverse.
func (r StreamRange[T]) Backward() iter.Seq[T] { return each(r.items.Backward(r.from, r.to), r.read) }

// The functions below use a sequence sorted by key as an ordered map. A paged.Map would not do,
// because it switches to hash order once it is stored in pages.

// lookUp searches the sorted items for key. It returns the index at which key is or would be
// inserted, the item, and whether key was found.
func lookUp(items paged.Seq, key string) (position int, _ paged.Item, found bool) {
	if position = items.Seek(key); position < items.Len() {
		if item := items.At(position); item.Key == key {
			return position, item, true
		}
	}
	return position, paged.Item{Key: key}, false
}

func withItem(items paged.Seq, key, data string) paged.Seq {
	i, old, found := lookUp(items, key)
	switch {
	case !found:
		return items.Insert(i, paged.Item{Key: key, Data: data})
	case old.Data != data:
		return items.Replace(i, paged.Item{Key: key, Data: data})
	}
	return items
}

func withoutItem(items paged.Seq, key string) paged.Seq {
	if i, _, found := lookUp(items, key); found {
		return items.Remove(i)
	}
	return items
}

// under returns the index range [from, to) of the items whose keys start with prefix. The last byte
// of prefix must be less than 255.
func under(items paged.Seq, prefix string) (from, to int) {
	above := []byte(prefix)
	above[len(above)-1]++
	return items.Seek(prefix), items.Seek(string(above))
}

func withoutPrefix(items paged.Seq, prefix string) paged.Seq { return items.Cut(under(items, prefix)) }
