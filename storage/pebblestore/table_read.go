package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// Open implements vfs.FS. It turns three faults into a pebble.ErrCorruption, so that they are
// repaired like a wrong checksum: a bad sector, a truncated file, and another table in a table's place.
func (t *tableFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := t.FS.Open(path, options...)
	if !isTable(path) && !isBlob(path) {
		return f, err
	}
	if errors.Is(err, syscall.EIO) {
		err = retryRead(t.FS, path, func() (err error) {
			f, err = t.FS.Open(path, options...)
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	if err := t.verify(path); errors.Is(err, tablerepair.ErrOtherTable) { // Pebble meets other errors itself
		_ = f.Close() // nothing was read or written
		return nil, err
	}
	return &tableInputFile{File: f, fs: t, path: path}, nil
}

// verify compares a table with the manifest, unless that was done before.
func (t *tableFS) verify(path string) error {
	expected, ok := t.unverified.Load(path)
	if !ok {
		return nil
	}
	f, err := t.FS.Open(path)
	if err != nil {
		return err
	}
	r, err := newTableReader(context.Background(), f, t.readerOptions)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := expected.(tablerepair.Identity).Check(r); err != nil {
		return err
	}
	t.unverified.Delete(path)
	return nil
}

// newTableReader returns a reader that owns f. After an error, f is closed.
func newTableReader(ctx context.Context, f vfs.File, o sstable.ReaderOptions) (r *sstable.Reader, err error) {
	readable, err := sstable.NewSimpleReadable(f)
	if err == nil {
		r, err = sstable.NewReader(ctx, readable, o)
	}
	if err != nil {
		_ = f.Close() // the file was only read
	}
	return r, err
}

// tableInputFile is a table or a blob file that is being read.
type tableInputFile struct {
	vfs.File
	fs   *tableFS
	path string
}

func (f *tableInputFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	if errors.Is(err, syscall.EIO) {
		err = retryRead(f.fs.FS, f.path, func() (err error) {
			n, err = f.File.ReadAt(p, offset)
			return err
		})
	}
	if n < len(p) && errors.Is(err, io.EOF) {
		return n, fmt.Errorf("%w: the file is truncated", pebble.ErrCorruption)
	}
	if n < len(p) && !pebble.IsCorruptionError(err) {
		f.fs.readFailed(f.path, err)
	}
	return n, err
}
