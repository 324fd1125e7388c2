package logcheck

import (
	"bytes"
	"io"
	"iter"
)

// searchBytes is how far behind a bad chunk a scanner tries each offset. Further on, it tries only the
// beginnings of blocks, because most logs end with many megabytes of zeros or of an earlier log.
const searchBytes = 4 * blockBytes

// scanner reads a MANIFEST or a log. It accepts nothing that Pebble would reject or skip.
type scanner struct {
	file io.Reader
	log  uint64 // see parseChunk

	block     [blockBytes]byte
	rest      []byte // the unread part of block
	readBytes uint64
	err       error // the first read error

	// intactBytes is the offset of the first bad chunk, or the length of the file.
	intactBytes uint64
	// recordBytes is the offset at which the last whole record ends.
	recordBytes uint64
	// isClosed is true if the records are followed by a trailer.
	isClosed bool
}

func (s *scanner) offset() uint64 { return s.readBytes - uint64(len(s.rest)) }

// hasMore reports whether the file has unread bytes. If so, s.rest is not empty.
func (s *scanner) hasMore() bool {
	if len(s.rest) == 0 && s.err == nil {
		n, err := io.ReadFull(s.file, s.block[:])
		if err != io.EOF && err != io.ErrUnexpectedEOF {
			s.err = err
		}
		s.rest = s.block[:n]
		s.readBytes += uint64(n)
	}
	return len(s.rest) > 0
}

// readRecords calls visit with each whole record before the first bad chunk. It reuses the slice.
func (s *scanner) readRecords(visit func(record []byte)) {
	var record []byte
	for s.hasMore() {
		isBetweenRecords := s.intactBytes == s.recordBytes
		c, ok := parseChunk(s.rest, s.log)
		if !ok || c.isFirst != isBetweenRecords {
			s.isClosed = isBetweenRecords && bytes.HasPrefix(s.rest, trailer(s.log))
			return
		}
		s.rest = s.rest[c.size():]
		record = append(record, c.payload...)
		if c.isLast {
			visit(record)
			record = record[:0]
		}
		s.intactBytes = s.offset()
		if !s.skipPadding(c.headerBytes) {
			return
		}
		s.intactBytes = s.offset()
		if c.isLast {
			s.recordBytes = s.intactBytes
		}
	}
}

// skipPadding skips the end of the block, if it has no room for a header. It returns false if the
// zeros are not there.
func (s *scanner) skipPadding(headerBytes int) bool {
	room := (blockBytes - int(s.offset()%blockBytes)) % blockBytes
	if room >= headerBytes {
		return true
	}
	if !bytes.Equal(s.rest, make([]byte, room)) {
		return false
	}
	s.rest = nil
	return true
}

// laterChunks yields the intact chunks behind the place at which readRecords has stopped.
func (s *scanner) laterChunks() iter.Seq[chunk] {
	return func(yield func(chunk) bool) {
		for s.hasMore() {
			c, ok := parseChunk(s.rest, s.log)
			switch {
			case ok:
				s.rest = s.rest[c.size():]
				if !yield(c) {
					return
				}
			case s.offset() < s.intactBytes+searchBytes:
				s.rest = s.rest[1:] // the length of a bad chunk is unknown
			default:
				s.rest = nil
			}
		}
	}
}
