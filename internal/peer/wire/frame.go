package wire

import (
	"fmt"
	"time"
)

// The fields of peerpb.Frame and peerpb.Piece.
const (
	frameHello    = 1<<3 | delimited
	frameEnvelope = 2<<3 | delimited
	framePiece    = 3<<3 | delimited
	frameGoAway   = 4<<3 | varint
	frameStore    = 5<<3 | varint
	frameLog      = 6<<3 | delimited

	pieceData = 1<<3 | delimited
	pieceRest = 2<<3 | varint
)

// AppendToFrame appends an item to a frame. After an error, it returns the frame as it was.
func AppendToFrame(frame []byte, it *Item, now time.Time) ([]byte, error) {
	b, field := beginField(frame, frameEnvelope, it.Bytes)
	b, err := AppendItem(b, it, now)
	if err != nil {
		return frame, err
	}
	return field.end(b), nil
}

// AppendPiece appends the next piece of an encoded envelope to an empty frame. rest is the number
// of bytes that follow in later pieces.
func AppendPiece(frame, data []byte, rest int) []byte {
	b, field := beginField(frame, framePiece, len(data))
	return field.end(appendUint(appendBytes(b, pieceData, data), pieceRest, uint64(rest)))
}

// AppendGoAway appends a shutdown notice to an empty frame. It tells the peer that requests with an
// id of firstIgnored or higher were ignored.
func AppendGoAway(frame []byte, firstIgnored uint64) []byte {
	return appendUint(frame, frameGoAway, firstIgnored)
}

// AppendStorePosition appends to a frame how far the sender's store is synced.
func AppendStorePosition(frame []byte, position uint64) []byte {
	return appendUint(frame, frameStore, position)
}

// AppendLogPosition appends to a frame how far the sender's raft log is synced.
func AppendLogPosition(frame []byte, position string) []byte {
	return appendBytes(frame, frameLog, []byte(position))
}

// BeginsPiece reports whether a frame with the given first byte holds a piece of a large message.
func BeginsPiece(firstByte byte) bool { return firstByte == byte(framePiece) }

// FrameParser decodes the frames that follow the opening handshake (hello) of one stream.
type FrameParser struct {
	BytesMax    int    // the largest envelope that may come in pieces
	Interleaved bool   // other frames may come between the pieces of an envelope
	GoAway      uint64 // set by Parse when the peer shuts down: the first request id that it ignored
	// StorePosition and LogPosition are those of the last frame. They are zero if it had none.
	StorePosition uint64
	LogPosition   string
	pieces        pieceAssembler
}

// Parse appends the messages of a frame to items, up to the first malformed one. The error is ErrMalformed.
func (p *FrameParser) Parse(items []Item, frame []byte, now time.Time) (_ []Item, err error) {
	var piece []byte
	pieces, envelopes := 0, 0
	p.StorePosition = 0
	p.LogPosition = ""
	f := fieldReader{rest: frame}
	for err == nil && f.next() {
		switch f.tag {
		case frameHello:
			err = fmt.Errorf("%w: received a second hello on the stream", ErrMalformed)
		case frameEnvelope:
			items, err = parseInto(items, f.bytes, now)
			envelopes++
		case framePiece:
			piece = f.bytes
			pieces++
		case frameGoAway:
			p.GoAway = f.n
		case frameStore:
			p.StorePosition = f.n
		case frameLog:
			p.LogPosition = string(f.bytes)
		}
	}
	switch err = firstError(f.err, err); {
	case err != nil:
		return items, err
	case pieces == 0 && (p.Interleaved || p.pieces.rest == 0):
		return items, nil
	case pieces != 1 || envelopes > 0:
		return items, fmt.Errorf("%w: expected a frame with exactly one piece of a large message", ErrMalformed)
	}
	whole, err := p.pieces.take(piece, p.BytesMax)
	if whole == nil {
		return items, err
	}
	return parseInto(items, whole, now)
}

// parseInto decodes envelope and appends the result to items. On error, items is returned
// unchanged.
func parseInto(items []Item, envelope []byte, now time.Time) ([]Item, error) {
	more := append(items, Item{})
	if err := parseEnvelope(&more[len(items)], envelope, now); err != nil {
		return items, err
	}
	return more, nil
}
