package wire

import (
	"fmt"
	"slices"
)

const (
	// PieceBytes is the size of the pieces in which a larger envelope is sent. A piece takes 2 ms
	// on a link of 1 Gbit/s.
	PieceBytes = 256 << 10
	// aheadFactor bounds the buffer for an envelope that arrives in pieces, as a multiple of the
	// bytes received so far. So a peer can't use up memory just by announcing a large size. The
	// factor is high enough that an object of the default maximum size (object_bytes_max) needs
	// only one allocation.
	aheadFactor = 64
)

// pieceAssembler puts the pieces of one envelope together.
type pieceAssembler struct {
	data []byte // the bytes of the pieces so far
	rest uint64 // bytes that are still to come
}

// take adds an encoded peerpb.Piece. It returns the whole envelope after its last piece, and nil
// before that. The second argument limits the envelope's size in bytes. The error is ErrMalformed.
func (a *pieceAssembler) take(piece []byte, most int) ([]byte, error) {
	var data []byte
	var rest uint64
	f := fieldReader{rest: piece}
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
		return nil, fmt.Errorf("%w: reassembling message: its pieces exceed the limit of %d bytes", ErrMalformed, most)
	case len(data) == 0, a.rest > 0 && uint64(len(data))+rest != a.rest:
		return nil, fmt.Errorf("%w: reassembling message: a piece is empty or has the wrong size: it has %d bytes and announces %d more, while %d in total were expected",
			ErrMalformed, len(data), rest, a.rest)
	}
	if come := len(a.data) + len(data); come > cap(a.data) {
		a.data = slices.Grow(a.data, len(data)+min(int(rest), aheadFactor*come))
	}
	a.data = append(a.data, data...)
	a.rest = rest
	if a.rest > 0 {
		return nil, nil
	}
	whole := a.data
	a.data = nil
	return whole, nil
}
