package peer

import (
	"fmt"
	"slices"
	"sync"
)

// A message above pieceBytes is *large*. It is encoded and sent in pieces, each in a frame of its own. So no frame is
// large, the sender can notice after each piece whether a slow link still makes progress, and on a direct connection
// small messages pass between the pieces.
const (
	// pieceBytes take 2 ms on a link of 1 Gbit/s.
	pieceBytes = 256 << 10
	// piecesSince is the version of the protocol with pieces.
	piecesSince = 5
	// wholeBytesMax is the largest message that a member of an earlier version takes.
	wholeBytesMax = 64 << 20
	// aheadFactor bounds the memory for pieces that are announced, as a multiple of the bytes that have come. A key
	// of the default object_bytes_max needs one allocation.
	aheadFactor = 64
	// roomKeptMax bounds a buffer that is used again. The messages of a move fit into it.
	roomKeptMax = 8 << 20
)

// rooms has the buffers of large messages that were sent. New memory costs several times as much as the copy into it,
// because the system has to map and clear each page.
var rooms = sync.Pool{New: func() any { return new([]byte) }}

// takeRoom returns an empty buffer with at least the given capacity.
func takeRoom(bytes int) *[]byte {
	room := rooms.Get().(*[]byte)
	*room = slices.Grow(*room, bytes)
	return room
}

// returnRoom takes back a buffer that nobody reads any more.
func returnRoom(room *[]byte) {
	if cap(*room) <= roomKeptMax {
		rooms.Put(room)
	}
}

// fits returns an error if a message of so many bytes is too large for a member that speaks the version wire of
// the protocol.
func fits(bytes int, wire uint32) error {
	if wire < piecesSince && bytes > wholeBytesMax {
		return fmt.Errorf("%w; upgrade the member, and it takes more", tooLarge(bytes, wholeBytesMax))
	}
	return nil
}

// assembly puts the pieces of one envelope together.
type assembly struct {
	data []byte // of the pieces so far
	rest uint64 // bytes that are still to come
}

// take takes an encoded peerpb.Piece. It returns the whole envelope after its last piece, and nil before that. Most
// bounds the size of the envelope. Errors are errMalformed.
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
		return nil, fmt.Errorf("%w: pieces of more than %d bytes", errMalformed, most)
	case len(data) == 0 || a.rest > 0 && uint64(len(data))+rest != a.rest:
		return nil, fmt.Errorf("%w: a piece of %d bytes that leaves %d bytes to come, of %d that were missing", errMalformed, len(data), rest, a.rest)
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
