package value

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// An encoded value consists of a form byte, a type byte and the content. Below, a number is a
// varint and a text is a length-prefixed string. In plainForm, which every release can read, the
// content is:
//
//	string      its bytes
//	list        for each element: text
//	set         for each member, ascending: text
//	hash        for each field, ascending by name: text, text, and the ordinal as a number
//	sorted set  for each member, ascending by name: text, and the score in IEEE 754, high byte first
//
// In pagedForm and rootsForm, the content is Value.Size as a varint, followed by the output of the
// type's appendRoots method.
const (
	plainForm = iota + 1
	pagedForm
	// rootsForm encodes a value that is not paged and whose type does not support plainForm, such
	// as a small stream.
	rootsForm

	headerBytes = 2
)

// ErrFormat means that bytes are corrupt, or were written by a newer release.
var ErrFormat = paged.ErrFormat

// decoders holds two decoding functions for each type: one for plainForm, and one for pagedForm and
// rootsForm.
var decoders = [...]struct{ plain, roots func(*decoder) Value }{
	TypeString:    {(*decoder).string, (*decoder).longStringRoots},
	TypeHash:      {(*decoder).hash, (*decoder).hashRoots},
	TypeSet:       {(*decoder).set, (*decoder).setRoots},
	TypeList:      {(*decoder).list, (*decoder).listRoots},
	TypeSortedSet: {(*decoder).sortedSet, (*decoder).sortedSetRoots},
	TypeStream:    {nil, (*decoder).streamRoots},
	TypePartial:   {nil, (*decoder).partialRoots},
}

// IsPlain reports whether v uses the simple inline encoding that all releases can read. If so,
// v.Size() is its exact encoded length.
func IsPlain(v Value) bool {
	p, ok := v.(plainEncoder)
	return ok && !p.isPaged()
}

// Append appends the stored form of v to buf. The encoding is not self-delimiting, so the caller must store its length.
func Append(buf []byte, v Value) []byte {
	if IsPlain(v) {
		return v.(plainEncoder).appendContent(append(slices.Grow(buf, v.Size()), plainForm, byte(v.Type())))
	}
	form := byte(rootsForm)
	if IsPaged(v) {
		form = pagedForm
	}
	return v.appendRoots(paged.AppendNumbers(append(slices.Grow(buf, Held(v)), form, byte(v.Type())), v.Size()))
}

// TypeOf returns the type of a stored value without decoding it, or TypeNone if its format is unknown.
func TypeOf(stored []byte) Type {
	if len(stored) < headerBytes || stored[0] < plainForm || stored[0] > rootsForm || int(stored[1]) >= len(decoders) {
		return TypeNone
	}
	return Type(stored[1])
}

// IsStoredPlain is like [IsPlain], but inspects an encoded value without decoding it.
func IsStoredPlain(stored []byte) bool { return len(stored) > 0 && stored[0] == plainForm }

// IsStoredPaged is like [IsPaged], but inspects an encoded value without decoding it.
func IsStoredPaged(stored []byte) bool { return len(stored) > 0 && stored[0] == pagedForm }

// SizeOf returns the Size of a stored value without decoding it.
func SizeOf(stored []byte) int {
	if len(stored) < headerBytes || stored[0] == plainForm {
		return len(stored)
	}
	size, _ := binary.Uvarint(stored[headerBytes:])
	return int(size)
}

// Decode decodes a value that was encoded by [Append]. The result does not alias the input. It
// loads its pages from source, which may be nil for a value without pages.
func Decode(stored []byte, source paged.Source) (Value, error) {
	t, header := TypeOf(stored), stored[:min(len(stored), headerBytes)]
	read := decoders[t].roots
	if t != TypeNone && stored[0] == plainForm {
		read = decoders[t].plain
	}
	if read == nil {
		return nil, fmt.Errorf("%w: unknown header %x", ErrFormat, header)
	}
	d := decoder{Decoder: paged.Decoder{Rest: string(stored[headerBytes:]), Source: source}, size: len(stored)}
	if stored[0] != plainForm {
		d.size = d.Int()
	}
	v := read(&d)
	if d.IsDamaged || d.Rest != "" || v.Size() != d.size || IsPaged(v) != IsStoredPaged(stored) {
		return nil, fmt.Errorf("%w: malformed %s of %d bytes", ErrFormat, t, len(stored))
	}
	return v, nil
}

// A decoder reads the content of a value.
type decoder struct {
	paged.Decoder
	size     int  // the expected Size of the decoded value
	named    bool // a name has been read
	lastName string
}

// name reads a field or member name, and checks that it sorts after the previous one.
func (d *decoder) name() string {
	name := d.Text()
	d.Expect(!d.named || name > d.lastName)
	d.named, d.lastName = true, name
	return name
}

// items calls read until the input is exhausted, and returns the results as a sequence.
func (d *decoder) items(read func() paged.Item) paged.Seq {
	var items []paged.Item
	for d.Rest != "" {
		items = append(items, read())
	}
	return paged.SeqOf(len(items), func(i int) paged.Item { return items[i] })
}
