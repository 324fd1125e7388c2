package backupfile

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/records"
)

const (
	// blockBytes is the size at which collected records are compressed and written as a frame.
	blockBytes = 256 << 10
	// checkpointEvery is the time between checkpoints while there is little to write.
	checkpointEvery = time.Second
)

// Writer writes one backup. It can't be used after an error.
type Writer struct {
	out    io.Writer
	at     position
	header Header
	totals Totals
	last   *ringdv1.Record
	block  []byte // records that are not written yet
	zip    *flate.Writer

	// checkpoint is the offset after the last checkpoint, and checkpointed its time.
	checkpoint   int64
	checkpointed time.Time
}

// NewWriter writes the beginning of a backup to out.
func NewWriter(out io.Writer, h Header) (*Writer, error) {
	if _, err := io.WriteString(out, magic); err != nil {
		return nil, err
	}
	w := &Writer{out: out, at: position{offset: int64(len(magic))}, header: h}
	return w, w.writeJSON(headerFrame, h)
}

// Header returns the header of the backup.
func (w *Writer) Header() Header { return w.header }

// Totals returns the totals so far, including those of an earlier run that w resumes.
func (w *Writer) Totals() Totals { return w.totals }

// Size returns how many bytes the backup has so far.
func (w *Writer) Size() int64 { return w.at.offset }

// Unchanged counts a record that the base has already.
func (w *Writer) Unchanged() { w.totals.Records++ }

// Add adds a record. Records must come in the order of records.Compare.
func (w *Writer) Add(r *ringdv1.Record) (err error) {
	if w.last != nil && records.Compare(w.last, r) >= 0 {
		return fmt.Errorf("%s came out of order", records.Describe(r))
	}
	w.last = r
	if r.Deleted {
		w.totals.Deleted++
	} else {
		w.totals.Changed++
		w.totals.Records++
	}
	w.block = binary.AppendUvarint(w.block, uint64(proto.Size(r)))
	if w.block, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(w.block, r); err != nil || len(w.block) < blockBytes {
		return err
	}
	return w.flush()
}

// EndSection says that a section is complete. It writes a checkpoint, unless very little happened since the last one.
func (w *Writer) EndSection(now time.Time) error {
	w.totals.Sections++
	if w.at.offset == w.checkpoint && now.Sub(w.checkpointed) < checkpointEvery {
		return nil
	}
	err := w.writeJSON(checkpointFrame, w.totals)
	w.checkpoint, w.checkpointed = w.at.offset, now
	return err
}

// End completes the backup. Without it, readers take the backup for cut off.
func (w *Writer) End() error { return w.writeJSON(endFrame, w.totals) }

// writeJSON writes the records that were added, and then a frame with v.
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

func (w *Writer) flush() (err error) {
	if len(w.block) == 0 {
		return nil
	}
	var packed bytes.Buffer
	if w.zip != nil {
		w.zip.Reset(&packed)
	} else if w.zip, err = flate.NewWriter(&packed, flate.BestSpeed); err != nil {
		return err
	}
	if _, err := w.zip.Write(w.block); err != nil {
		return err
	}
	if err := w.zip.Close(); err != nil {
		return err
	}
	w.block = w.block[:0]
	return w.at.writeFrame(w.out, recordsFrame, packed.Bytes())
}
