package paged

import (
	"encoding/binary"
	"math/bits"
)

// NumberSize returns the length of n encoded as a varint.
func NumberSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// TextSize returns the encoded length of text, including its varint length prefix.
func TextSize(text string) int { return NumberSize(uint64(len(text))) + len(text) }

// AppendNumbers appends the numbers to buf as varints. They must not be negative.
func AppendNumbers(buf []byte, numbers ...int) []byte {
	for _, n := range numbers {
		buf = binary.AppendUvarint(buf, uint64(n))
	}
	return buf
}

// AppendText appends text to buf, prefixed with its length.
func AppendText(buf []byte, text string) []byte {
	return append(binary.AppendUvarint(buf, uint64(len(text))), text...)
}

// A Decoder reads varints, length-prefixed strings, sequences and maps from a string, without
// copying. Once IsDamaged is set, its results are meaningless.
type Decoder struct {
	Rest      string
	IsDamaged bool
	// Source is where decoded sequences and maps will load their pages from.
	Source Source
}

// Expect marks the input as corrupt unless a condition holds, and returns the condition.
func (r *Decoder) Expect(holds bool) bool {
	if !holds {
		r.Rest, r.IsDamaged = "", true
	}
	return holds
}

// Take reads length bytes.
func (r *Decoder) Take(length uint64) (taken string) {
	if r.Expect(length <= uint64(len(r.Rest))) {
		taken, r.Rest = r.Rest[:length], r.Rest[length:]
	}
	return taken
}

// Number reads an unsigned varint.
func (r *Decoder) Number() uint64 {
	n, width := binary.Uvarint([]byte(r.Rest[:min(len(r.Rest), binary.MaxVarintLen64)]))
	if r.Expect(width > 0) {
		r.Rest = r.Rest[width:]
	}
	return n
}

// Int reads a varint of at most 1<<40, so that sums of the results don't overflow. A larger value
// counts as corruption.
func (r *Decoder) Int() int { return r.upTo(1 << 40) }

func (r *Decoder) upTo(most int) int {
	if n := r.Number(); r.Expect(n <= uint64(most)) {
		return int(n)
	}
	return 0
}

// Text reads a length-prefixed string.
func (r *Decoder) Text() string { return r.Take(r.Number()) }
