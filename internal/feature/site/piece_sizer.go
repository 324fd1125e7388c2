package site

import (
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// largePieceBytes is the size of the largest piece. With its framing, it is below the 4 MiB that
	// gRPC proxies accept by default.
	largePieceBytes = 4<<20 - 64
	// pieceWithin is how long a large piece should take to arrive. It is far below silenceMax, because
	// the other site hears nothing until the piece is whole.
	pieceWithin = 2 * time.Second
	// unreadBytesMax is how much a dialled stream takes while the other site reads nothing: that site's
	// window, and gRPC's send queue.
	unreadBytesMax = 1<<20 + 256<<10
)

// pieceSizer sizes the pieces, or gRPC messages, that a mirror's source sends to a site that it has
// dialled. That site's window lets only 1 MiB of small messages through in a round trip, but gRPC
// extends it for a larger message. So pieces grow to what has recently arrived within pieceWithin,
// and stay small on a slow line.
type pieceSizer struct {
	// since is when the present measurement began, and bytes how much gRPC has sent since.
	since time.Time
	bytes int
	// queued is the size of the last piece, which gRPC may not have sent yet.
	queued int
	// limit is the result of the last measurement.
	limit int
}

// Sent implements pipe.Sizer.
func (s *pieceSizer) Sent(bytes int) {
	s.bytes += s.queued
	s.queued = bytes
}

// Limit implements pipe.Sizer.
func (s *pieceSizer) Limit() int {
	now := clock.Now()
	if elapsed := now.Sub(s.since); elapsed >= pieceWithin {
		bytesPerSecond := float64(s.bytes-unreadBytesMax) / elapsed.Seconds()
		s.limit = int(min(bytesPerSecond*pieceWithin.Seconds(), largePieceBytes))
		s.since = now
		s.bytes = 0
	}
	return s.limit
}
