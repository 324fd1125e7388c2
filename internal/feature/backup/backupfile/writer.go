package backupfile

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/klauspost/compress/flate"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

const (
	// blockBytes is the size at which collected records are compressed and written as a frame.
	blockBytes = 256 << 10
	// checkpointEvery is the time between checkpoints while there is little to write.
	checkpointEvery = time.Second
)

// compressors pools the flate writers, because each uses more memory than the data in a typical
// section of an incremental backup.
var compressors = sync.Pool{New: func() any {
	zip, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return zip
}}

// Writer writes one backup. It can't be used after an error.
type Writer struct {
	// Yielder, if not nil, lets requests run while records are encoded and compressed.
	Yielder *yield.Yielder

	out    io.Writer
	at     framePosition
	header Header
	totals Totals
	ended  time.Time
	last   *ringdv1.Record
	block  []byte // records that are not written yet
	// hasParts is true if w.block contains parts of Redis keys, and so must be written as a partsFrame.
	hasParts bool
	// isInOverlay is true once AddToOverlay has begun the backup's last part, which holds the keys that
	// were reread for transactional consistency.
	isInOverlay bool
	// hasSectionStart is true once the overlay has a SectionStart, and so needs frames of the kind sectionsFrame.
	hasSectionStart bool
	cut             TxnConsistency

	// checkpoint is the offset just after the last checkpoint frame. w.checkpointed is when that frame
	// was written.
	checkpoint   int64
	checkpointed time.Time
}

// NewWriter writes the beginning of a backup to out.
func NewWriter(out io.Writer, h Header) (*Writer, error) {
	if _, err := io.WriteString(out, magic); err != nil {
		return nil, err
	}
	w := &Writer{out: out, at: framePosition{offset: int64(len(magic))}, header: h}
	return w, w.writeJSON(headerFrame, h)
}

// Resume reads an unfinished backup, and returns a writer that continues after its last intact
// checkpoint. The caller must append the writer's output to the first [Writer.Size] bytes of the
// input. If reading stopped before the backup's end, the error says why. The writer is nil only if
// the header is unreadable.
func Resume(in io.Reader, out io.Writer) (*Writer, error) {
	r, err := newReader(in)
	if err != nil {
		return nil, err
	}
	err = r.skipToEnd()
	return &Writer{out: out, at: r.resumeAt, header: r.header, totals: r.trailer.Totals}, err
}

// Header returns the header of the backup.
func (w *Writer) Header() Header { return w.header }

// Totals returns the totals so far, including those of an earlier run that w resumes.
func (w *Writer) Totals() Totals { return w.totals }

// Size returns how many bytes the backup has so far.
func (w *Writer) Size() int64 { return w.at.offset }

// Unchanged counts a record that is not written because the earlier backups already contain it.
func (w *Writer) Unchanged() { w.totals.Records++ }

// Add adds a record. Records must come in the order of records.Compare.
func (w *Writer) Add(r *ringdv1.Record) error {
	if r.Deleted {
		w.totals.Deleted++
	} else {
		w.totals.Changed++
		w.totals.Records++
	}
	return w.append(r)
}

func (w *Writer) append(r *ringdv1.Record) (err error) {
	if w.last != nil && records.Compare(w.last, r) >= 0 {
		return fmt.Errorf("writing the backup: key %.80q in bucket %.80q of type %q came out of order",
			r.Key.GetKey(), r.Key.GetBucket(), r.Key.GetBucketType())
	}
	w.Yielder.Yield()
	w.last = r
	w.hasParts = w.hasParts || redisrecord.IsPart(r)
	w.block = binary.AppendUvarint(w.block, uint64(proto.Size(r)))
	w.block, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(w.block, r)
	if err != nil || len(w.block) < blockBytes {
		return err
	}
	return w.flush()
}

// EndSection completes a section. It writes a checkpoint, unless very little happened since the last one.
func (w *Writer) EndSection(now time.Time) error {
	w.totals.Sections++
	if w.at.offset == w.checkpoint && now.Sub(w.checkpointed) < checkpointEvery {
		return nil
	}
	err := w.writeJSON(checkpointFrame, w.totals)
	w.checkpoint, w.checkpointed = w.at.offset, now
	return err
}

// End completes the backup, recording the given time as its end. The last record must have been
// read before that time. Unless End is called, readers treat the backup as truncated.
func (w *Writer) End(now time.Time) error {
	if err := w.flush(); err != nil {
		return err
	}
	w.ended = now.UTC()
	return w.writeJSON(endFrame, trailer{w.totals, w.ended, w.at.offset, w.cut})
}

// Ended returns the time that was given to End.
func (w *Writer) Ended() time.Time { return w.ended }

// writeJSON flushes the pending records, and then writes a frame of the given kind with v as JSON.
func (w *Writer) writeJSON(kind byte, v any) error {
	if err := w.flush(); err != nil {
		return err
	}
	payload, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.at.writeFrame(w.out, kind, payload)
}

func (w *Writer) flush() error {
	if len(w.block) == 0 {
		return nil
	}
	var packed bytes.Buffer
	zip := compressors.Get().(*flate.Writer)
	defer compressors.Put(zip)
	zip.Reset(&packed)
	if err := w.Yielder.Write(zip, w.block); err != nil {
		return err
	}
	if err := zip.Close(); err != nil {
		return err
	}
	kind := byte(recordsFrame)
	switch {
	case w.hasSectionStart:
		kind = sectionsFrame
	case w.isInOverlay:
		kind = overlayFrame
	case w.hasParts:
		kind = partsFrame
	}
	w.block, w.hasParts = w.block[:0], false
	return w.at.writeFrame(w.out, kind, packed.Bytes())
}
