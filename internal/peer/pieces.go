package peer

import (
	"slices"
	"sync"
)

// A message above wire.PieceBytes is called large. The frameWriter sends it in pieces, each in a
// frame of its own. This keeps frames small, and lets the sender see after each piece that a slow
// link still makes progress. On a direct connection, it also lets small messages pass between the
// pieces.

// pooledBufferBytesMax is the size of the largest buffer that is kept for reuse. It is enough
// for the messages that move a vnode.
const pooledBufferBytesMax = 8 << 20

// encodeBuffers is a pool of buffers for encoding large messages. A new buffer would cost several
// times as much as filling it, because the system has to map and clear each page.
var encodeBuffers = sync.Pool{New: func() any { return new([]byte) }}

// getBuffer returns an empty buffer with at least the given capacity.
func getBuffer(bytes int) *[]byte {
	buf := encodeBuffers.Get().(*[]byte)
	*buf = slices.Grow(*buf, bytes)
	return buf
}

// putBuffer puts a buffer back into the pool. The caller must not use it afterwards.
func putBuffer(buf *[]byte) {
	if cap(*buf) <= pooledBufferBytesMax {
		encodeBuffers.Put(buf)
	}
}
