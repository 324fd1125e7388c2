package keyset

import (
	"encoding/binary"
	"errors"

	"github.com/ringd/ringd/internal/format/redisdb"
)

// The encodings of keysets and batches are built from these primitives:
//
//	number  a varint
//	word    eight bytes, the highest first
//	text    its length as a number, and its bytes
//	list    the count as a number, and the elements

// ErrFormat is returned for encoded data that is corrupt or in a format that this release does not
// know.
var ErrFormat = errors.New("decoding Redis data: corrupt, or not of a known format")

func appendNumber[N ~uint8 | ~int | ~int64](buf []byte, n N) []byte {
	return binary.AppendUvarint(buf, uint64(n))
}

func appendFlag(buf []byte, isSet bool) []byte {
	if isSet {
		return append(buf, 1)
	}
	return append(buf, 0)
}

func appendWord(buf []byte, word uint64) []byte { return binary.BigEndian.AppendUint64(buf, word) }

func appendText[T string | []byte](buf []byte, text T) []byte {
	return append(appendNumber(buf, len(text)), text...)
}

func appendTexts(buf []byte, texts []string) []byte { return appendList(buf, texts, appendText) }

func appendList[T any](buf []byte, list []T, appendOne func([]byte, T) []byte) []byte {
	buf = appendNumber(buf, len(list))
	for _, one := range list {
		buf = appendOne(buf, one)
	}
	return buf
}

// A decoder reads the primitives of the keyset and batch encodings from a byte slice. Once isCorrupt
// is set, its results are meaningless.
type decoder struct {
	rest      []byte
	isCorrupt bool
}

// expect marks the input as corrupt unless the condition holds.
func (d *decoder) expect(holds bool) bool {
	if !holds {
		d.rest, d.isCorrupt = nil, true
	}
	return holds
}

// end returns ErrFormat unless all bytes were read without corruption.
func (d *decoder) end() error {
	if d.isCorrupt || len(d.rest) > 0 {
		return ErrFormat
	}
	return nil
}

func (d *decoder) take(length int) (taken []byte) {
	if length > 0 && d.expect(length <= len(d.rest)) {
		taken, d.rest = d.rest[:length:length], d.rest[length:]
	}
	return taken
}

func (d *decoder) number() int64 {
	n, width := binary.Uvarint(d.rest)
	d.expect(width > 0)
	d.take(width)
	return int64(n)
}

// below reads a number in [0, bound).
func (d *decoder) below(bound int) int {
	if n := d.number(); d.expect(n >= 0 && n < int64(bound)) {
		return int(n)
	}
	return 0
}

func (d *decoder) flag() bool { return d.below(2) == 1 }

func (d *decoder) database() int { return d.below(redisdb.Count) }

func (d *decoder) word() uint64 {
	var word [8]byte
	copy(word[:], d.take(len(word)))
	return binary.BigEndian.Uint64(word[:])
}

// bytes reads a length-prefixed byte string without copying it.
func (d *decoder) bytes() []byte { return d.take(d.below(len(d.rest))) }

func (d *decoder) text() string { return string(d.bytes()) }

func (d *decoder) texts() []string { return readList(d, (*decoder).text) }

func readList[T any](d *decoder, readOne func(*decoder) T) []T {
	count := d.below(len(d.rest))
	if count == 0 {
		return nil
	}
	const trustedMax = 1024 // limits the allocation that a corrupt count can cause
	list := make([]T, 0, min(count, trustedMax))
	for len(list) < count && !d.isCorrupt {
		list = append(list, readOne(d))
	}
	return list
}
