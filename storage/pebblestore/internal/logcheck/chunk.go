package logcheck

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
)

// A MANIFEST or a log consists of blocks. A record is split into chunks, so that none crosses the
// end of a block. If a block has no room for another header, it ends with zeros. A header has one of
// three sizes, and each size has four types: a whole record, and its first, a middle and its last
// chunk.
const (
	blockBytes = 32 << 10

	plainHeaderBytes    = 7  // checksum (4), length (2) and type (1). A MANIFEST has these.
	numberedHeaderBytes = 11 // also the log's number (4). A store's first log has these.
	syncedHeaderBytes   = 19 // also an offset up to which the log was synced (8)

	typeOffset = 6 // the checksum covers the chunk from here on
)

var (
	headerSizes = [...]int{plainHeaderBytes, numberedHeaderBytes, syncedHeaderBytes}
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
)

// checksum is the checksum of Pebble's chunks.
func checksum(b []byte) uint32 {
	return bits.RotateLeft32(crc32.Checksum(b, castagnoli), 17) + 0xa282ead8
}

type chunk struct {
	headerBytes     int
	payload         []byte
	isFirst, isLast bool   // of its record
	syncedBytes     uint64 // 0 if the header does not say
}

func (c chunk) size() int { return c.headerBytes + len(c.payload) }

// parseChunk returns the chunk at the beginning of b, if it is intact and belongs to the log with
// the given number. A recycled file also has chunks of earlier logs. For a MANIFEST, the number is 0.
func parseChunk(b []byte, log uint64) (c chunk, ok bool) {
	if len(b) < plainHeaderBytes || b[typeOffset] == 0 || int(b[typeOffset]) > 4*len(headerSizes) {
		return chunk{}, false
	}
	format, position := (b[typeOffset]-1)/4, (b[typeOffset]-1)%4
	c.headerBytes = headerSizes[format]
	end := c.headerBytes + int(binary.LittleEndian.Uint16(b[4:]))
	if end > len(b) {
		return chunk{}, false
	}
	var number uint32
	if c.headerBytes >= numberedHeaderBytes {
		number = binary.LittleEndian.Uint32(b[plainHeaderBytes:])
	}
	if number != uint32(log) || checksum(b[typeOffset:end]) != binary.LittleEndian.Uint32(b) {
		return chunk{}, false
	}
	if c.headerBytes == syncedHeaderBytes {
		c.syncedBytes = binary.LittleEndian.Uint64(b[numberedHeaderBytes:])
	}
	c.payload = b[c.headerBytes:end]
	c.isFirst = position == 0 || position == 1
	c.isLast = position == 0 || position == 3
	return c, true
}

// trailer returns the bytes with which Pebble closes a log: an empty chunk with the next number.
func trailer(log uint64) []byte {
	const wholeNumberedRecord = 5
	return binary.LittleEndian.AppendUint32([]byte{typeOffset: wholeNumberedRecord}, uint32(log)+1)
}
