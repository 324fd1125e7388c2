package replica

import (
	"encoding/binary"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// AppendCellVectors appends the encoding of v to dst. Each vector is prefixed with its length in
// bytes.
func AppendCellVectors(dst []byte, v CellVectors) []byte {
	var space [256]byte
	for _, vector := range v {
		dst = appendSized(dst, causal.AppendVector(space[:0], vector))
	}
	return dst
}

// DecodeCellVectors is the inverse of AppendCellVectors.
func DecodeCellVectors(src []byte) (CellVectors, error) {
	var v CellVectors
	for len(src) > 0 && len(v) <= ring.PartitionsMax {
		encoded, rest, ok := cutSized(src)
		vector, err := causal.DecodeVector(encoded)
		if !ok || err != nil {
			return nil, causal.ErrMalformed
		}
		v, src = append(v, vector), rest
	}
	if len(src) > 0 || !v.FitsInto(1) {
		return nil, causal.ErrMalformed
	}
	return v, nil
}

// AppendImports appends the encoding of the given imports to dst. Vnodes persist it, so later
// releases must be able to decode it. Each entry is:
//
//	+------------+------+--------+----------+
//	| Class (1B) | Type | Writes | Compared |
//	+------------+------+--------+----------+
//
// The last three fields each follow their length as a varint. [AppendCellVectors] encodes the last two.
func AppendImports(dst []byte, all Imports) []byte {
	for _, in := range all {
		dst = appendSized(append(dst, byte(in.Class)), []byte(in.Type))
		dst = appendSized(dst, AppendCellVectors(nil, in.Writes))
		dst = appendSized(dst, AppendCellVectors(nil, in.Compared))
	}
	return dst
}

// DecodeImports is the inverse of AppendImports.
func DecodeImports(src []byte) (Imports, error) {
	var all Imports
	for len(src) > 0 {
		name, rest, hasName := cutSized(src[1:])
		in := Imported{Type: string(name), Class: int(src[0])}
		for _, into := range []*CellVectors{&in.Writes, &in.Compared} {
			encoded, after, ok := cutSized(rest)
			vectors, err := DecodeCellVectors(encoded)
			if !hasName || !ok || err != nil {
				return nil, causal.ErrMalformed
			}
			*into, rest = vectors, after
		}
		all, src = append(all, in), rest
	}
	return all, nil
}

func appendSized(dst, field []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

func cutSized(src []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(src)
	if n <= 0 || size > uint64(len(src)-n) {
		return nil, nil, false
	}
	return src[n:][:size], src[n:][size:], true
}
