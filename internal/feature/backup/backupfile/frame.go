package backupfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
)

// Every backup begins with this magic string, which ends in the format version.
const (
	magicPrefix = "ringd backup "
	magic       = magicPrefix + "01\n"
)

// The kinds of frames.
const (
	headerFrame  = 'H'
	recordsFrame = 'R'
	// partsFrame is like recordsFrame, but includes parts of Redis keys. It is a separate kind so that
	// earlier releases reject it.
	partsFrame   = 'P'
	overlayFrame = 'O' // like recordsFrame, for keys reread for transactional consistency
	// sectionsFrame is like overlayFrame, but includes a SectionStart, which earlier releases would ignore.
	sectionsFrame   = 'S'
	checkpointFrame = 'C'
	endFrame        = 'E'
)

const (
	// headBytes is the size of a frame's head: its kind, the length of its payload, and a CRC-32 of these two.
	headBytes = 1 + 4 + 4
	// payloadBytesMax bounds a payload, compressed or not. It is above the largest key that a scan returns.
	payloadBytesMax = 257 << 20
)

// Errors of a backup that can't be used.
var (
	ErrTruncated = errors.New("the backup is cut off")
	ErrCorrupt   = errors.New("the backup is damaged")
	ErrNoBackup  = errors.New(`this is not a backup, or its beginning is damaged (exports are read by "ringctl import")`)
)

// framePosition is a place between two frames.
type framePosition struct {
	offset int64
	// sum is the checksum of the previous frame. Each checksum also covers the previous checksum, so
	// that no frame can be lost, repeated or moved unnoticed.
	sum [sha256.Size]byte
}

// after returns the position after the frame that begins at p.
func (p framePosition) after(head, payload []byte) framePosition {
	h := sha256.New()
	h.Write(p.sum[:])
	h.Write(head)
	h.Write(payload)
	return framePosition{p.offset + int64(len(head)+len(payload)+sha256.Size), [sha256.Size]byte(h.Sum(nil))}
}

func frameHead(kind byte, length uint32) []byte {
	head := binary.BigEndian.AppendUint32([]byte{kind}, length)
	return binary.BigEndian.AppendUint32(head, crc32.ChecksumIEEE(head))
}

func isValidHead(head []byte) bool {
	length, sum := binary.BigEndian.Uint32(head[1:]), binary.BigEndian.Uint32(head[5:])
	return length <= payloadBytesMax && sum == crc32.ChecksumIEEE(head[:5])
}

// writeFrame writes a frame at p, and advances p.
func (p *framePosition) writeFrame(w io.Writer, kind byte, payload []byte) error {
	head := frameHead(kind, uint32(len(payload)))
	*p = p.after(head, payload)
	_, err := w.Write(slices.Concat(head, payload, p.sum[:]))
	return err
}

// readFrame reads and verifies the frame at p, and advances p.
func (p *framePosition) readFrame(r io.Reader) (kind byte, payload []byte, err error) {
	head := make([]byte, headBytes)
	if err := readFull(r, head, p.offset); err != nil {
		return 0, nil, err
	}
	kind, length := head[0], binary.BigEndian.Uint32(head[1:])
	if !isValidHead(head) {
		return 0, nil, fmt.Errorf("%w: the frame at byte %d has an invalid header", ErrCorrupt, p.offset)
	}
	rest := make([]byte, length+sha256.Size)
	if err := readFull(r, rest, p.offset+headBytes); err != nil {
		return 0, nil, err
	}
	next := p.after(head, rest[:length])
	if !bytes.Equal(next.sum[:], rest[length:]) {
		return 0, nil, fmt.Errorf("%w: bytes %d to %d don't match their checksum", ErrCorrupt, p.offset, next.offset)
	}
	*p = next
	return kind, rest[:length], nil
}

// readFull fills b from r, which is at the given offset.
func readFull(r io.Reader, b []byte, offset int64) error {
	n, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w after %d bytes", ErrTruncated, offset+int64(n))
	}
	return err
}

// readMagic reads the first line of a backup. If r has something else, the error says what that seems to be.
func readMagic(r io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(r, int64(len(magic))))
	found := string(b)
	switch {
	case err != nil || found == magic:
		return err
	case strings.HasPrefix(magic, found):
		return fmt.Errorf("%w after %d bytes", ErrTruncated, len(found))
	case found == strings.Replace(magic, "\n", "\r", 1), strings.HasPrefix(found, "\xff\xfer\x00"),
		strings.HasPrefix(found, "\ufeffringd"):
		return fmt.Errorf("%w: it was converted like a text file (line endings or encoding), but must be copied byte for byte", ErrCorrupt)
	case strings.HasPrefix(found, magicPrefix):
		return fmt.Errorf("the backup has format %q, which needs a newer ringctl",
			strings.TrimSpace(found[len(magicPrefix):]))
	case strings.HasPrefix(found, "\x1f\x8b"):
		return errors.New(`this is compressed with gzip: unpack it if it is a backup, or use "ringctl import" if it is an export`)
	}
	return ErrNoBackup
}
