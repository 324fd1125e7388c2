package peer

import (
	"fmt"
	"time"
)

// The fields of peerpb.Frame and peerpb.Piece.
const (
	frameHello    = 1<<3 | delimited
	frameEnvelope = 2<<3 | delimited
	framePiece    = 3<<3 | delimited

	pieceData = 1<<3 | delimited
	pieceRest = 2<<3 | varint
)

// appendToFrame appends an item to a frame. After an error, it returns the frame as it was.
func appendToFrame(frame []byte, it *item, now time.Time) ([]byte, error) {
	b, field := beginField(frame, frameEnvelope, it.bytes)
	b, err := appendEnvelope(b, it, now)
	if err != nil {
		return frame, err
	}
	return field.end(b), nil
}

func appendPiece(frame, data []byte, rest int) []byte {
	b, field := beginField(frame, framePiece, len(data))
	return field.end(appendUint(appendBytes(b, pieceData, data), pieceRest, uint64(rest)))
}

// parser decodes the frames of one stream, after its hello.
type parser struct {
	most        int  // bytes of an envelope that comes in pieces
	interleaved bool // other frames may come between the pieces of an envelope
	pieces      assembly
}

// parse appends the messages of a frame to items, up to the first malformed one. The error is errMalformed.
func (p *parser) parse(items []item, frame []byte, now time.Time) (_ []item, err error) {
	var piece []byte
	pieces, envelopes := 0, 0
	f := fields{rest: frame}
	for err == nil && f.next() {
		switch f.tag {
		case frameHello:
			err = fmt.Errorf("%w: a second hello", errMalformed)
		case frameEnvelope:
			items, err = parseInto(items, f.bytes, now)
			envelopes++
		case framePiece:
			piece = f.bytes
			pieces++
		}
	}
	switch err = first(f.err, err); {
	case err != nil:
		return items, err
	case pieces == 0 && (p.interleaved || p.pieces.rest == 0):
		return items, nil
	case pieces != 1 || envelopes > 0:
		return items, fmt.Errorf("%w: a frame with a piece and something else", errMalformed)
	}
	whole, err := p.pieces.take(piece, p.most)
	if whole == nil {
		return items, err
	}
	return parseInto(items, whole, now)
}

// parseInto appends the item of an envelope to items, unless the envelope is malformed.
func parseInto(items []item, envelope []byte, now time.Time) ([]item, error) {
	more := append(items, item{})
	if err := parseEnvelope(&more[len(items)], envelope, now); err != nil {
		return items, err
	}
	return more, nil
}
