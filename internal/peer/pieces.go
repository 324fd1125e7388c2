package peer

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/peer/peerpb"
)

// If both sides of a cut network have filled a key, the key may be larger than a gRPC message should be. So a
// message above pieceBytes is encoded and sent in pieces. Each piece has a frame of its own, and they follow
// each other on the stream. This way gRPC never holds more than a piece of the message, and the sender can
// notice after each piece whether a slow link still makes progress.
const (
	pieceBytes = 1 << 20
	// piecesSince is the version of the protocol with pieces.
	piecesSince = 5
	// wholeBytesMax is the largest message that a member of an earlier version takes.
	wholeBytesMax = 64 << 20
	// aheadFactor bounds the memory for pieces that are announced, as a multiple of the bytes that have come. A key
	// of the default object_bytes_max needs one allocation.
	aheadFactor = 16
)

// fits returns an error if a message of so many bytes is too large for a member that speaks the version wire of
// the protocol.
func fits(bytes int, wire uint32) error {
	if wire < piecesSince && bytes > wholeBytesMax {
		return fmt.Errorf("%w; upgrade the member, and it takes more", tooLarge(bytes, wholeBytesMax))
	}
	return nil
}

// sendPieces sends an envelope in pieces. It calls sending with the size of each piece before it sends the
// piece.
func sendPieces(stream frameSender, env *peerpb.Envelope, sending func(bytes int)) (frames int, err error) {
	data, err := proto.Marshal(env)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnsendable, err)
	}
	for len(data) > 0 {
		n := min(len(data), pieceBytes)
		sending(n)
		if err := stream.Send(&peerpb.Frame{Piece: &peerpb.Piece{Data: data[:n], Rest: uint64(len(data) - n)}}); err != nil {
			return frames, err
		}
		data, frames = data[n:], frames+1
	}
	return frames, nil
}

// assembly puts the pieces of one envelope together.
type assembly struct {
	data []byte // of the pieces so far
	rest uint64 // bytes that are still to come
}

// take returns the frame that has to be decoded after this frame was received. A frame without a piece is
// returned as it is. For the last piece of an envelope, take returns a frame with the whole envelope, and for
// all pieces before it nil. Most bounds the size of the envelope. Errors are errMalformed.
func (a *assembly) take(frame *peerpb.Frame, most int) (*peerpb.Frame, error) {
	piece := frame.GetPiece()
	switch {
	case piece == nil && a.rest == 0:
		return frame, nil
	case piece == nil || len(frame.GetEnvelopes()) > 0 || frame.GetHello() != nil:
		return nil, fmt.Errorf("%w: a frame with a piece and something else", errMalformed)
	case len(piece.Data) == 0 || a.rest > 0 && uint64(len(piece.Data))+piece.Rest != a.rest:
		return nil, fmt.Errorf("%w: a piece of %d bytes that leaves %d bytes to come, of %d that were missing", errMalformed, len(piece.Data), piece.Rest, a.rest)
	case piece.Rest > uint64(most) || len(a.data)+len(piece.Data)+int(piece.Rest) > most:
		return nil, fmt.Errorf("%w: pieces of more than %d bytes", errMalformed, most)
	}
	if come := len(a.data) + len(piece.Data); come > cap(a.data) {
		a.data = slices.Grow(a.data, len(piece.Data)+min(int(piece.Rest), aheadFactor*come))
	}
	a.data, a.rest = append(a.data, piece.Data...), piece.Rest
	if a.rest > 0 {
		return nil, nil
	}
	env := new(peerpb.Envelope)
	err := proto.Unmarshal(a.data, env)
	a.data = nil
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return &peerpb.Frame{Envelopes: []*peerpb.Envelope{env}}, nil
}
