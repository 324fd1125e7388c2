package value

import "github.com/ringd/ringd/internal/feature/redis/paged"

// A Type is a Redis data type. Its numeric value is part of the stored format.
type Type uint8

// The data types. TypeNone is the type of a missing key.
const (
	TypeNone Type = iota
	TypeString
	TypeHash
	TypeSet
	TypeList
	TypeSortedSet
	TypeStream
	TypePartial
)

// String returns the type's name, as reported by the TYPE command.
func (t Type) String() string {
	return [...]string{"none", "string", "hash", "set", "list", "zset", "stream", "partial"}[t]
}

// A Value is a [StringValue], [Hash], [Set], [List], [SortedSet] or [Stream].
type Value interface {
	// Type returns the kind of the value.
	Type() Type
	// Len returns the number of elements, or the length in bytes for a string.
	Len() int
	// Size returns the length that the value would have if encoded inline, in constant time. For values
	// that don't use plainForm, it is an estimate.
	Size() int

	// moved returns a copy of the value with m applied to each of its sequences and maps.
	moved(m paged.Mover) Value
	// appendRoots appends the in-memory roots of the value's sequences and maps, for the encodings
	// pagedForm and rootsForm.
	appendRoots(buf []byte) []byte
}

// A plainEncoder is a value that is encoded in plainForm unless it is split into pages.
type plainEncoder interface {
	isPaged() bool
	appendContent(buf []byte) []byte
}
