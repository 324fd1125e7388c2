package wire

import (
	"fmt"
	"slices"
)

const (
	// PieceBytes take 2 ms on a link of 1 Gbit/s.
	PieceBytes = 256 << 10
	// aheadFactor bounds the memory for pieces that are announced, as a multiple of the bytes that have come. A key
	// of the default object_bytes_max needs one allocation.
	aheadFactor = 64
)

// assembly puts the pieces of one envelope together.
type assembly struct {
	data []byte // of the pieces so far
	rest uint64 // bytes that are still to come
}

// take takes an encoded peerpb.Piece. It returns the whole envelope after its last piece, and nil before that. Most
// bounds the size of the envelope. Errors are ErrMalformed.
func (a *assembly) take(piece []byte, most int) ([]byte, error) {
	var data []byte
	var rest uint64
	f := fields{rest: piece}
	for f.next() {
		switch f.tag {
		case pieceData:
			data = f.bytes
		case pieceRest:
			rest = f.n
		}
	}
	switch {
	case f.err != nil:
		return nil, f.err
	case rest > uint64(most) || len(a.data)+len(data)+int(rest) > most:
		return nil, fmt.Errorf("%w: pieces of more than %d bytes", ErrMalformed, most)
	case len(data) == 0 || a.rest > 0 && uint64(len(data))+rest != a.rest:
		return nil, fmt.Errorf("%w: a piece of %d bytes that leaves %d bytes to come, of %d that were missing", ErrMalformed, len(data), rest, a.rest)
	}
	if come := len(a.data) + len(data); come > cap(a.data) {
		a.data = slices.Grow(a.data, len(data)+min(int(rest), aheadFactor*come))
	}
	a.data, a.rest = append(a.data, data...), rest
	if a.rest > 0 {
		return nil, nil
	}
	whole := a.data
	a.data = nil
	return whole, nil
}
