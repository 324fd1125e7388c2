package sandbox

import (
	"iter"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

const (
	// wordBytes is the size of a C long, and the default alignment of the format option "!".
	wordBytes = 8
	// integerBytesMax bounds the size in the options "i" and "I".
	integerBytesMax = 32
)

// fieldSizes maps each format letter of struct.pack to its default size in bytes.
var fieldSizes = map[byte]int{
	// Capitals are unsigned.
	'b': 1, 'B': 1, 'h': 2, 'H': 2, 'i': 4, 'I': 4, 'l': wordBytes, 'L': wordBytes, 'T': wordBytes,
	'f': 4, 'd': 8,
	'c': 1, // a fixed-length string
	's': 0, // a string that ends with a zero byte
	'x': 1, // padding
}

// A structField is one item in a format string of struct.pack or struct.unpack.
type structField struct {
	letter    byte
	size      int // 0 for a string of any length
	alignment int
	bigEndian bool
}

// fields yields the fields of the format in argument 1.
func (c Call) fields() iter.Seq[structField] {
	return func(yield func(structField) bool) {
		f := structField{alignment: 1}
		for rest := c.text(1); rest != ""; {
			c.checkTime()
			f.letter, rest = rest[0], rest[1:]
			size, isField := fieldSizes[f.letter]
			f.size = size
			switch f.letter {
			case '<', '>':
				f.bigEndian = f.letter == '>'
			case '!':
				f.alignment, rest = c.cutSize(rest, wordBytes)
				if bits.OnesCount(uint(f.alignment)) != 1 {
					c.failf("alignment %d is not a power of 2", f.alignment)
				}
			case 'c':
				f.size, rest = c.cutSize(rest, size)
			case 'i', 'I':
				f.size, rest = c.cutSize(rest, size)
				if f.size > integerBytesMax {
					c.failf("integral size %d is larger than limit of %d", f.size, integerBytesMax)
				}
			default:
				c.require(isField || f.letter == ' ', 1, "invalid format option '"+string([]byte{f.letter})+"'")
			}
			if isField && !yield(f) {
				return
			}
		}
	}
}

// cutSize reads the number at the start of a format, if there is one.
func (c Call) cutSize(format string, otherwise int) (size int, rest string) {
	if rest = strings.TrimLeft(format, "0123456789"); len(rest) == len(format) {
		return otherwise, rest
	}
	n, err := strconv.ParseInt(format[:len(format)-len(rest)], 10, 32)
	if err != nil {
		c.failf("integral size overflow")
	}
	return int(n), rest
}

// padding returns the number of bytes to skip at offset to align the field.
func (f structField) padding(offset int) int {
	if f.size == 0 || f.letter == 'c' {
		return 0
	}
	unit := min(f.size, f.alignment)
	return (unit - offset&(unit-1)) & (unit - 1)
}

// encode returns word as f.size bytes, in the field's byte order.
func (f structField) encode(word uint64) string {
	encoded := make([]byte, f.size)
	for i := range encoded {
		encoded[i] = byte(word >> (8 * i))
	}
	if f.bigEndian {
		slices.Reverse(encoded)
	}
	return string(encoded)
}

// decode reads an unsigned integer from the first f.size bytes of data, in the field's byte order.
func (f structField) decode(data string) (word uint64) {
	encoded := []byte(data[:f.size])
	if f.bigEndian {
		slices.Reverse(encoded)
	}
	for i, b := range encoded {
		word |= uint64(b) << (8 * i)
	}
	return word
}
