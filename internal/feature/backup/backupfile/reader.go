package backupfile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// reader reads one backup from a stream, and never reads past that backup's end.
type reader struct {
	in     io.Reader
	at     framePosition
	header Header
	block  bytes.Buffer // the unread records of the last frame
	// record is the current record, set by r.advance. It is nil before the first record and after the
	// last.
	record *ringdv1.Record
	ended  bool
	// readsOverlay makes r.advance read the overlay frames instead of the ordinary record frames.
	readsOverlay bool

	// trailer is the backup's trailer or, before the end, holds the totals of the last checkpoint. A
	// writer can resume at resumeAt.
	trailer  trailer
	resumeAt framePosition
	// overlayAt is the position of the first overlay frame, once that was read.
	overlayAt framePosition

	// isSalvaged is true if the stream is damaged, and only r.spans are read. r.hasSkipped then says
	// whether the last call of r.advance has skipped a gap.
	isSalvaged bool
	spans      []span
	hasSkipped bool
}

// newReader reads the beginning of a backup.
func newReader(in io.Reader) (*reader, error) {
	if err := readMagic(in); err != nil {
		return nil, err
	}
	r := &reader{in: in, at: framePosition{offset: int64(len(magic))}}
	kind, payload, err := r.at.readFrame(in)
	if err != nil {
		return nil, err
	}
	if kind != headerFrame {
		return nil, r.corruptionError("the header is missing")
	}
	if err := json.Unmarshal(payload, &r.header); err != nil {
		return nil, fmt.Errorf("the header can't be read, and may need a newer ringctl: %w", err)
	}
	r.resumeAt = r.at
	return r, nil
}

// nextFrame reads a frame. If it has records, nextFrame returns them, still compressed.
func (r *reader) nextFrame() (packed []byte, err error) {
	if r.isSalvaged {
		if err := r.skipGap(); err != nil || r.ended {
			return nil, err
		}
	}
	before := r.at
	kind, payload, err := r.at.readFrame(r.in)
	switch {
	case err != nil:
		return nil, err
	case kind == recordsFrame || kind == partsFrame:
		if r.readsOverlay {
			return nil, nil
		}
		return payload, nil
	case kind == overlayFrame || kind == sectionsFrame:
		if r.overlayAt == (framePosition{}) {
			r.overlayAt = before
		}
		if !r.readsOverlay {
			return nil, nil
		}
		return payload, nil
	case kind != checkpointFrame && kind != endFrame:
		return nil, r.corruptionError("a frame has an unknown kind")
	}
	var e trailer
	if json.Unmarshal(payload, &e) != nil || e.Sections < 0 ||
		e.Sections > len(r.header.BucketTypes)*int(r.header.Partitions) {
		return nil, r.corruptionError("the totals are malformed")
	}
	r.trailer = e
	r.resumeAt = r.at
	r.ended = kind == endFrame
	if r.ended {
		r.resumeAt = cmp.Or(r.overlayAt, before) // a resumed backup writes an overlay of its own
	}
	return nil, nil
}

// skipToEnd verifies the checksums of all further frames.
func (r *reader) skipToEnd() error {
	for !r.ended {
		if _, err := r.nextFrame(); err != nil {
			return err
		}
	}
	return nil
}

// tailBytes is large enough for an end frame and the checksum before it.
const tailBytes = 1024

// jumpToEnd tries to skip directly to the end frame, and reports whether it succeeded. That
// requires file to hold a single backup. End frames written by earlier releases don't show whether
// that is the case, so they are accepted only if the caller sets isAlone.
func (r *reader) jumpToEnd(file *io.SectionReader, isAlone bool) bool {
	from := max(0, file.Size()-tailBytes)
	tail := make([]byte, file.Size()-from)
	if _, err := file.ReadAt(tail, from); err != nil {
		return false
	}
	for i := len(tail) - headBytes - sha256.Size; i >= sha256.Size; i-- {
		if !bytes.HasPrefix(tail[i:], frameHead(endFrame, uint32(len(tail)-i-headBytes-sha256.Size))) {
			continue
		}
		at := framePosition{from + int64(i), [sha256.Size]byte(tail[i-sha256.Size : i])}
		end := reader{in: bytes.NewReader(tail[i:]), at: at, header: r.header}
		if _, err := end.nextFrame(); err != nil {
			continue
		}
		isOnlyBackup := end.trailer.Offset == at.offset || (end.trailer.Offset == 0 && isAlone)
		if isOnlyBackup {
			*r = end
			return true
		}
	}
	return false
}

// advance reads the next record.
func (r *reader) advance() error {
	r.hasSkipped = false
	if err := r.fill(); err != nil || r.ended {
		r.record = nil
		return err
	}
	next := new(ringdv1.Record)
	encoded, n := protowire.ConsumeBytes(r.block.Bytes())
	switch {
	case n < 0 || proto.Unmarshal(encoded, next) != nil || next.Key == nil:
		return r.corruptionError("a record is malformed")
	case r.record != nil && records.Compare(r.record, next) >= 0:
		return r.corruptionError("a record is out of order")
	}
	r.block.Next(n)
	r.record = next
	return nil
}

// fill reads frames until there are unread records, or the backup has ended.
func (r *reader) fill() error {
	for r.block.Len() == 0 && !r.ended {
		packed, err := r.nextFrame()
		if err != nil {
			return err
		}
		if packed == nil {
			continue
		}
		n, err := r.block.ReadFrom(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), payloadBytesMax+1))
		if err != nil || n > payloadBytesMax {
			return r.corruptionError("records can't be decompressed")
		}
	}
	return nil
}

func (r *reader) corruptionError(what string) error {
	return fmt.Errorf("%w: %s before byte %d", ErrCorrupt, what, r.at.offset)
}
