package backupfile

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/records"
)

// reader reads one backup, and no byte beyond its end.
type reader struct {
	in     io.Reader
	at     position
	header Header
	block  bytes.Buffer // the unread records of the last frame
	// record is the one that advance read last. It is nil before the first and after the last.
	record *ringdv1.Record
	ended  bool

	// totals are those of the last checkpoint, or of the end. A writer can go on at resumeAt.
	totals   Totals
	resumeAt position
}

// newReader reads the beginning of a backup.
func newReader(in io.Reader) (*reader, error) {
	if err := readMagic(in); err != nil {
		return nil, err
	}
	r := &reader{in: in, at: position{offset: int64(len(magic))}}
	kind, payload, err := r.at.readFrame(in)
	if err != nil {
		return nil, err
	}
	if kind != headerFrame {
		return nil, r.damaged("the header is missing")
	}
	if err := json.Unmarshal(payload, &r.header); err != nil {
		return nil, fmt.Errorf("the header can't be read, and may need a newer ringctl: %w", err)
	}
	r.resumeAt = r.at
	return r, nil
}

// nextFrame reads a frame. If it has records, nextFrame returns them, still compressed.
func (r *reader) nextFrame() (packed []byte, err error) {
	before := r.at
	kind, payload, err := r.at.readFrame(r.in)
	switch {
	case err != nil || kind == recordsFrame:
		return payload, err
	case kind != checkpointFrame && kind != endFrame:
		return nil, r.damaged("a frame is of an unknown kind")
	}
	var totals Totals
	if json.Unmarshal(payload, &totals) != nil || totals.Sections < 0 || totals.Sections > len(r.header.BucketTypes)*int(r.header.Partitions) {
		return nil, r.damaged("the totals are malformed")
	}
	r.totals, r.resumeAt, r.ended = totals, r.at, kind == endFrame
	if r.ended {
		r.resumeAt = before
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

// advance reads the next record.
func (r *reader) advance() error {
	if err := r.fill(); err != nil || r.ended {
		r.record = nil
		return err
	}
	next := new(ringdv1.Record)
	encoded, n := protowire.ConsumeBytes(r.block.Bytes())
	switch {
	case n < 0 || proto.Unmarshal(encoded, next) != nil || next.Key == nil:
		return r.damaged("a record is malformed")
	case r.record != nil && records.Compare(r.record, next) >= 0:
		return r.damaged("a record is out of order")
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
			return r.damaged("records can't be unpacked")
		}
	}
	return nil
}

func (r *reader) damaged(what string) error {
	return fmt.Errorf("%w: %s before byte %d", ErrDamaged, what, r.at.offset)
}
