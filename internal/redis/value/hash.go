package value

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// A Hash maps the names of fields to strings. It remembers the order in which the fields were added. Redis does so for
// small hashes, and programs have come to rely on it.
type Hash struct {
	fields *tree[Field] // ascending by name
	bytes  int          // of the stored content
	next   uint64       // above the ordinal of every field
}

// A Field is an element of a hash.
type Field struct {
	Name, Value string
	ordinal     uint64 // higher for a field that was added later
}

func (f Field) size() int { return textSize(f.Name) + textSize(f.Value) + numberSize(f.ordinal) }

// Type implements [Value].
func (Hash) Type() Type { return TypeHash }

// Len implements [Value].
func (h Hash) Len() int { return h.fields.len() }

// Size implements [Value].
func (h Hash) Size() int { return headerBytes + h.bytes }

// At returns the field at a position of the order by name.
func (h Hash) At(i int) Field { return h.fields.at(i) }

// Fields returns the fields in the order in which they were added.
func (h Hash) Fields() []Field {
	return slices.SortedFunc(h.fields.all(), func(a, b Field) int { return cmp.Compare(a.ordinal, b.ordinal) })
}

// Get returns the value of a field.
func (h Hash) Get(name string) (value string, found bool) {
	if _, field := h.find(name); field != nil {
		return field.Value, true
	}
	return "", false
}

// With returns the hash with a field set to a value.
func (h Hash) With(name, value string) Hash {
	i, old := h.find(name)
	if old == nil {
		field := Field{name, value, h.next}
		return Hash{h.fields.insert(i, field), h.bytes + field.size(), h.next + 1}
	}
	field := Field{name, value, old.ordinal}
	return Hash{h.fields.replace(i, field), h.bytes + field.size() - old.size(), h.next}
}

// Without returns the hash without a field.
func (h Hash) Without(name string) Hash {
	if i, old := h.find(name); old != nil {
		return Hash{h.fields.remove(i), h.bytes - old.size(), h.next}
	}
	return h
}

// find returns the position that a field has or would have, and the field or nil.
func (h Hash) find(name string) (int, *Field) {
	i, field := h.fields.search(func(f Field) bool { return f.Name >= name })
	if field == nil || field.Name != name {
		return i, nil
	}
	return i, field
}

func (h Hash) appendContent(buf []byte) []byte {
	for field := range h.fields.all() {
		buf = binary.AppendUvarint(appendText(appendText(buf, field.Name), field.Value), field.ordinal)
	}
	return buf
}

func (d *decoder) hash() Hash {
	var h Hash
	var fields []Field
	for d.more() {
		field := Field{d.name(), d.text(), d.number()}
		fields = append(fields, field)
		h.bytes += field.size()
		h.next = max(h.next, field.ordinal+1)
	}
	h.fields = treeOf(fields)
	return h
}
