package peer

import (
	"fmt"
	"slices"
	"sync"
)

// A message above wire.PieceBytes is *large*. It is encoded and sent in pieces, each in a frame of its own. So no frame is
// large, the sender can notice after each piece whether a slow link still makes progress, and on a direct connection
// small messages pass between the pieces.
const (
	// piecesSince is the version of the protocol with pieces.
	piecesSince = 5
	// wholeBytesMax is the largest message that a member of an earlier version takes.
	wholeBytesMax = 64 << 20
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

// fits returns an error if a message of so many bytes is too large for a member that speaks the given version of
// the protocol.
func fits(bytes int, version uint32) error {
	if version < piecesSince && bytes > wholeBytesMax {
		return fmt.Errorf("%w; upgrade the member, and it takes more", tooLarge(bytes, wholeBytesMax))
	}
	return nil
}
