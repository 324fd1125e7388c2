package exporting

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/private"
	"github.com/ringd/ringd/cmd/ringctl/internal/spool"
	"github.com/ringd/ringd/cmd/ringctl/internal/statefile"
)

// Output is the destination of an export. A file is written under a temporary name, and renamed
// when the export is complete. A checkpoint file beside it records the progress. The caller must
// call Finish or Abandon.
type Output struct {
	lines *bufio.Writer // writes to zip if it is set, and otherwise to out
	zip   *gzip.Writer  // nil if not compressed
	out   io.Writer

	// delimiter separates the cells of CSV or TSV output, and is 0 for JSON lines. When a table is
	// written to a stream, o.gathered buffers its input until the export ends.
	delimiter byte
	gathered  *spool.File

	// These fields are zero unless the output is a file.
	file                  *os.File
	path, part, statePath string
	state                 checkpointState
	saved                 bool // the checkpoint file exists
}

// checkpointState is the content of an export's checkpoint file.
type checkpointState struct {
	Version int             `json:"version"`
	Target  json.RawMessage `json:"target"`
	// Cursor is the position at which to resume the key listing. Bytes is the length of the output file
	// at that position.
	Cursor client.Cursor `json:"cursor"`
	Bytes  int64         `json:"bytes"`
	Counts Counts        `json:"counts"`
}

const stateVersion = 1

// Suffix is appended to the output path to name the checkpoint file, and PartSuffix to name the
// incomplete output.
const (
	Suffix     = ".ringctl-export"
	PartSuffix = ".part"
)

// Target identifies the exported bucket, so that only the same export is resumed.
type Target struct {
	Cluster    string `json:"cluster"`
	BucketType string `json:"bucket_type"`
	Bucket     []byte `json:"bucket"`
}

// Stream returns an output that writes directly to w.
func Stream(w io.Writer) *Output {
	return &Output{lines: bufio.NewWriterSize(w, bufferBytes), out: w}
}

const bufferBytes = 256 << 10

// File returns an output to the file at path, compressed if its name ends in .gz. If resume is set, it
// continues an earlier export of the same target. If that is not possible, the returned note tells the user
// why.
func File(path string, t Target, resume bool) (o *Output, note string, err error) {
	target, err := json.Marshal(t)
	if err != nil {
		return nil, "", err
	}
	o = &Output{path: path, part: path + PartSuffix, statePath: path + Suffix}
	o.state = checkpointState{Version: stateVersion, Target: target}
	found, there, err := o.find()
	if err != nil {
		return nil, "", err
	}
	switch {
	case resume && !there:
		note = "there is no unfinished export to resume: starting over"
	case resume && string(found.Target) != string(target):
		note = "the unfinished export is of something else: starting over"
		there = false
	case !resume && there:
		note = "an unfinished export was there: starting over (--resume would have continued it)"
	}
	if there && resume {
		o.state = found
		o.saved = true
	} else if err := o.removeState(); err != nil {
		return nil, "", err
	}
	o.file, err = private.OpenFile(o.part, os.O_RDWR)
	if err != nil {
		return nil, "", err
	}
	if err := o.truncate(); err != nil {
		o.file.Close()
		return nil, "", err
	}
	o.out = o.file
	if strings.HasSuffix(path, ".gz") {
		o.zip = gzip.NewWriter(o.file)
		o.lines = bufio.NewWriterSize(o.zip, bufferBytes)
	} else {
		o.lines = bufio.NewWriterSize(o.file, bufferBytes)
	}
	return o, note, nil
}

// find reads the checkpoint. It reports false if there is none, or if the output file is shorter
// than the checkpoint says.
func (o *Output) find() (found checkpointState, ok bool, err error) {
	src, err := os.ReadFile(o.statePath)
	if errors.Is(err, fs.ErrNotExist) {
		return checkpointState{}, false, nil
	} else if err != nil {
		return checkpointState{}, false, err
	}
	info, err := os.Stat(o.part)
	if err != nil || json.Unmarshal(src, &found) != nil || found.Version != stateVersion ||
		found.Bytes < 0 || info.Size() < found.Bytes {
		return checkpointState{}, false, nil
	}
	return found, true, nil
}

func (o *Output) truncate() error {
	if err := o.file.Truncate(o.state.Bytes); err != nil {
		return err
	}
	_, err := o.file.Seek(o.state.Bytes, io.SeekStart)
	return err
}

// checkpoint syncs the output file, and saves its length, the cursor and the counts in the
// checkpoint file.
func (o *Output) checkpoint(cursor client.Cursor, c Counts) error {
	if o.file == nil {
		return nil
	}
	if err := o.flush(); err != nil {
		return err
	}
	if o.zip != nil {
		// Start a new gzip stream. Concatenated streams form a valid gzip file.
		o.zip.Reset(o.file)
	}
	if err := o.file.Sync(); err != nil {
		return err
	}
	at, err := o.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	o.state.Cursor = cursor
	o.state.Bytes = at
	o.state.Counts = c
	out, err := json.Marshal(o.state)
	if err != nil {
		return err
	}
	if err := statefile.Write(o.statePath, append(out, '\n')); err != nil {
		return fmt.Errorf("saving the export's checkpoint: %w", err)
	}
	o.saved = true
	return nil
}

func (o *Output) flush() error {
	if err := o.lines.Flush(); err != nil {
		return err
	}
	if o.zip != nil {
		return o.zip.Close()
	}
	return nil
}

// Finish flushes a complete export, and renames the file to its final name.
func (o *Output) Finish() error {
	if err := o.flush(); err != nil {
		return errors.Join(err, o.Abandon())
	}
	if o.file == nil {
		return nil
	}
	if err := o.file.Sync(); err != nil {
		return errors.Join(err, o.Abandon())
	}
	if err := o.file.Close(); err != nil {
		return err
	}
	if err := os.Rename(o.part, o.path); err != nil {
		return err
	}
	return o.removeState()
}

func (o *Output) removeState() error {
	if err := os.Remove(o.statePath); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Abandon ends an export that isn't complete. It keeps the files that a later run needs to resume.
func (o *Output) Abandon() error {
	if o.gathered != nil {
		return o.gathered.Close()
	}
	if o.file == nil {
		return o.lines.Flush()
	}
	err := o.file.Close()
	if !o.saved {
		err = errors.Join(err, os.Remove(o.part))
	}
	return err
}

// replacesContent reports whether Finish would replace a file that is not empty.
func (o *Output) replacesContent() bool {
	info, err := os.Stat(o.path)
	return err == nil && info.Size() > 0
}

// discard is like Abandon, but leaves nothing to resume.
func (o *Output) discard() error {
	o.saved = false
	return errors.Join(o.removeState(), o.Abandon())
}

// Resumable reports whether a later run can resume the export after Abandon.
func (o *Output) Resumable() bool { return o.saved }
