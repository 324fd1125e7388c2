package value

import "iter"

// A List is a sequence of strings. Positions count from 0, and have to be in range.
type List struct {
	elements *tree[string]
	bytes    int // of the stored content
}

// ListOf returns the list of some elements.
func ListOf(elements []string) List {
	l := List{elements: treeOf(elements)}
	for _, element := range elements {
		l.bytes += textSize(element)
	}
	return l
}

// Type implements [Value].
func (List) Type() Type { return TypeList }

// Len implements [Value].
func (l List) Len() int { return l.elements.len() }

// Size implements [Value].
func (l List) Size() int { return headerBytes + l.bytes }

// At returns the element at a position.
func (l List) At(i int) string { return l.elements.at(i) }

// All yields the elements in order.
func (l List) All() iter.Seq[string] { return l.elements.all() }

// Between yields the elements from one position up to, but without, another.
func (l List) Between(from, to int) iter.Seq[string] { return l.elements.between(from, to) }

// Insert returns the list with a further element, which has position i.
func (l List) Insert(i int, element string) List {
	return List{l.elements.insert(i, element), l.bytes + textSize(element)}
}

// Remove returns the list without the element at a position.
func (l List) Remove(i int) List { return List{l.elements.remove(i), l.bytes - textSize(l.At(i))} }

func (l List) appendContent(buf []byte) []byte {
	for element := range l.All() {
		buf = appendText(buf, element)
	}
	return buf
}

func (d *decoder) list() List {
	var elements []string
	for d.more() {
		elements = append(elements, d.text())
	}
	return ListOf(elements)
}
