package value

import (
	"iter"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A List is a sequence of strings. Positions count from 0, and have to be in range.
type List struct {
	elements paged.Seq // each element is in Item.Data; Item.Key is empty
}

// ListOf returns a list of the given elements.
func ListOf(elements []string) List {
	return List{paged.SeqOf(len(elements), func(i int) paged.Item { return paged.Item{Data: elements[i]} })}
}

// Type implements [Value].
func (List) Type() Type { return TypeList }

// Len implements [Value].
func (l List) Len() int { return l.elements.Len() }

// Size implements [Value]. It subtracts one byte per element, which paged.Seq counts for the empty
// Item.Key but the inline encoding omits.
func (l List) Size() int { return headerBytes + l.elements.Bytes() - l.Len() }

// At returns the element at index i.
func (l List) At(i int) string { return l.elements.At(i).Data }

// All yields the elements in order.
func (l List) All() iter.Seq[string] { return l.Between(0, l.Len()) }

// Between yields the elements at positions [from, to).
func (l List) Between(from, to int) iter.Seq[string] {
	return each(l.elements.Between(from, to), dataOf)
}

// Backward yields the elements at positions [from, to) in reverse order.
func (l List) Backward(from, to int) iter.Seq[string] {
	return each(l.elements.Backward(from, to), dataOf)
}

// Skim yields the elements at positions [from, to) without charging their pages to a memory limit.
// The caller must not retain them. See [paged.Seq.Skim].
func (l List) Skim(from, to int, isBackward bool) iter.Seq[string] {
	return each(l.elements.Skim(from, to, isBackward), dataOf)
}

// Insert returns a copy of l with element inserted at index i.
func (l List) Insert(i int, element string) List {
	return List{l.elements.Insert(i, paged.Item{Data: element})}
}

// Remove returns a copy of l without the element at index i.
func (l List) Remove(i int) List { return List{l.elements.Remove(i)} }

// Cut returns the list without the elements at positions [from, to).
func (l List) Cut(from, to int) List { return List{l.elements.Cut(from, to)} }

func dataOf(item paged.Item) string { return item.Data }

// each yields convert(item) for each item.
func each[T any](items iter.Seq[paged.Item], convert func(paged.Item) T) iter.Seq[T] {
	return func(yield func(T) bool) {
		items(func(item paged.Item) bool { return yield(convert(item)) })
	}
}

func (l List) isPaged() bool { return l.elements.IsPaged() }

func (l List) moved(m paged.Mover) Value { return List{m.Seq(l.elements)} }

func (l List) appendContent(buf []byte) []byte {
	for element := range l.elements.All() {
		buf = paged.AppendText(buf, element.Data)
	}
	return buf
}

func (l List) appendRoots(buf []byte) []byte { return l.elements.Append(buf) }

func (d *decoder) list() Value {
	return List{d.items(func() paged.Item { return paged.Item{Data: d.Text()} })}
}

func (d *decoder) listRoots() Value { return List{d.Seq()} }
