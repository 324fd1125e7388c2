package value

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
)

// The stored form of a value is a byte for the version, a byte for the type, and the content:
//
//	string      its bytes
//	list        for each element: text
//	set         for each member, ascending: text
//	hash        for each field, ascending by name: text, text, and the ordinal as a number
//	sorted set  for each member, ascending by name: text, and the score in IEEE 754, high byte first
//
// A number is a varint. A text is its length as a number, and its bytes.
const (
	formatVersion = 1
	headerBytes   = 2
	scoreBytes    = 8
)

// ErrFormat says that bytes are damaged, or were written by a newer release.
var ErrFormat = errors.New("not a Redis value of a known format")

// Append appends the stored form of v to buf. The caller has to keep its length.
func Append(buf []byte, v Value) []byte {
	return v.appendContent(append(slices.Grow(buf, v.Size()), formatVersion, byte(v.Type())))
}

// TypeOf returns the type of a stored value without decoding it, or TypeNone if its format is unknown.
func TypeOf(stored []byte) Type {
	if len(stored) < headerBytes || stored[0] != formatVersion || Type(stored[1]) > TypeSortedSet {
		return TypeNone
	}
	return Type(stored[1])
}

// Decode returns the value that [Append] wrote. The value does not refer to stored.
func Decode(stored []byte) (Value, error) {
	header := stored[:min(len(stored), headerBytes)]
	d := decoder{rest: string(stored[len(header):])}
	var v Value
	switch TypeOf(stored) {
	case TypeNone:
		return nil, fmt.Errorf("%w: it begins with %x", ErrFormat, header)
	case TypeString:
		v = String(d.rest)
	case TypeHash:
		v = d.hash()
	case TypeSet:
		v = d.set()
	case TypeList:
		v = d.list()
	case TypeSortedSet:
		v = d.sortedSet()
	}
	if d.damaged || v.Size() != len(stored) {
		return nil, fmt.Errorf("%w: a %s of %d bytes is damaged", ErrFormat, v.Type(), len(stored))
	}
	return v, nil
}

func numberSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

func textSize(text string) int { return numberSize(uint64(len(text))) + len(text) }

func appendText(buf []byte, text string) []byte {
	return append(binary.AppendUvarint(buf, uint64(len(text))), text...)
}

// A decoder reads the content of a value. Its results mean nothing once it has found damage.
type decoder struct {
	rest     string
	damaged  bool
	named    bool // a name has been read
	lastName string
}

func (d *decoder) more() bool { return d.rest != "" && !d.damaged }

func (d *decoder) take(length uint64) (taken string) {
	if length > uint64(len(d.rest)) {
		d.damaged = true
		return ""
	}
	taken, d.rest = d.rest[:length], d.rest[length:]
	return taken
}

func (d *decoder) number() uint64 {
	n, width := binary.Uvarint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	if width <= 0 {
		d.damaged = true
		return 0
	}
	d.rest = d.rest[width:]
	return n
}

func (d *decoder) text() string { return d.take(d.number()) }

// name reads a text that has to be above the name before it.
func (d *decoder) name() string {
	name := d.text()
	d.damaged = d.damaged || d.named && name <= d.lastName
	d.named, d.lastName = true, name
	return name
}

func (d *decoder) score() float64 {
	var raw [scoreBytes]byte
	copy(raw[:], d.take(scoreBytes))
	score := math.Float64frombits(binary.BigEndian.Uint64(raw[:]))
	d.damaged = d.damaged || math.IsNaN(score)
	return score
}
