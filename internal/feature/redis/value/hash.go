package value

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A Hash maps the names of fields to strings. It remembers the order in which the fields were
// added. Redis does so for small hashes, and programs have come to rely on it.
type Hash struct {
	fields paged.Map // maps each name to its length-prefixed value, followed by its ordinal as a varint
	bytes  int       // size of all fields when encoded inline
	next   uint64    // the ordinal (insertion order) for the next new field
}

// HashField is an element of a hash.
type HashField struct {
	Name, Value string
	ordinal     uint64 // higher for a field that was added later
}

func fieldIn(item paged.Item) HashField {
	r := paged.Decoder{Rest: item.Data}
	return HashField{item.Key, r.Text(), r.Number()}
}

// Type implements [Value].
func (Hash) Type() Type { return TypeHash }

// Len implements [Value].
func (h Hash) Len() int { return h.fields.Len() }

// Size implements [Value].
func (h Hash) Size() int { return headerBytes + h.bytes }

// At returns the i'th field in storage order (see [paged.Map]), which is not insertion order.
func (h Hash) At(i int) HashField { return fieldIn(h.fields.At(i)) }

// From yields the fields whose names hash to at least the given value, or all fields if h is not
// paged. See [paged.Map.From].
func (h Hash) From(hash uint32) iter.Seq[HashField] { return each(h.fields.From(hash), fieldIn) }

// Fields returns the fields in the order in which they were added.
func (h Hash) Fields() []HashField {
	return slices.SortedFunc(h.From(0), func(a, b HashField) int { return cmp.Compare(a.ordinal, b.ordinal) })
}

// Get returns the value of the named field.
func (h Hash) Get(name string) (value string, found bool) {
	data, found := h.fields.Get(name)
	return fieldIn(paged.Item{Data: data}).Value, found
}

// With returns a copy of h with the named field set to value.
func (h Hash) With(name, value string) Hash {
	ordinal := h.next
	if old, found := h.fields.Get(name); found {
		ordinal = fieldIn(paged.Item{Data: old}).ordinal
		h.bytes = h.bytes - paged.TextSize(name) - len(old)
	}
	data := string(binary.AppendUvarint(paged.AppendText(make([]byte, 0, 64), value), ordinal))
	return Hash{h.fields.With(name, data), h.bytes + paged.TextSize(name) + len(data), max(h.next, ordinal+1)}
}

// Without returns a copy of h with the named field removed.
func (h Hash) Without(name string) Hash {
	if old, found := h.fields.Get(name); found {
		return Hash{h.fields.Without(name), h.bytes - paged.TextSize(name) - len(old), h.next}
	}
	return h
}

func (h Hash) isPaged() bool { return h.fields.IsPaged() }

func (h Hash) moved(m paged.Mover) Value { return Hash{m.Map(h.fields), h.bytes, h.next} }

func (h Hash) appendContent(buf []byte) []byte {
	for field := range h.fields.All() {
		buf = append(paged.AppendText(buf, field.Key), field.Data...)
	}
	return buf
}

func (h Hash) appendRoots(buf []byte) []byte {
	return h.fields.Append(binary.AppendUvarint(buf, h.next))
}

func (d *decoder) hash() Value {
	var h Hash
	h.fields = paged.MapOf(d.items(func() paged.Item {
		name, data := d.name(), d.Rest
		value, ordinal := d.Text(), d.Number()
		h.bytes += paged.TextSize(name) + paged.TextSize(value) + paged.NumberSize(ordinal)
		h.next = max(h.next, ordinal+1)
		return paged.Item{Key: name, Data: data[:len(data)-len(d.Rest)]}
	}))
	return h
}

func (d *decoder) hashRoots() Value {
	return Hash{next: d.Number(), fields: d.Map(), bytes: d.size - headerBytes}
}
