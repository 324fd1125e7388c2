package value

// A Type is the kind of a value. Its number is stored.
type Type uint8

// The types. None is the type of a missing key.
const (
	TypeNone Type = iota
	TypeString
	TypeHash
	TypeSet
	TypeList
	TypeSortedSet
)

// String returns the word with which the command TYPE answers.
func (t Type) String() string {
	return [...]string{"none", "string", "hash", "set", "list", "zset"}[t]
}

// A Value is a [String], [Hash], [Set], [List] or [SortedSet].
type Value interface {
	// Type returns the kind of the value.
	Type() Type
	// Len returns the number of elements, or of the bytes of a string.
	Len() int
	// Size returns the length of the stored form, in constant time.
	Size() int

	appendContent(buf []byte) []byte
}

// A String is any bytes.
type String string

// Type implements [Value].
func (String) Type() Type { return TypeString }

// Len implements [Value].
func (s String) Len() int { return len(s) }

// Size implements [Value].
func (s String) Size() int { return headerBytes + len(s) }

func (s String) appendContent(buf []byte) []byte { return append(buf, s...) }
