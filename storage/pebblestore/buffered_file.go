package pebblestore

import (
	"bufio"
	"errors"
	"os"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableWriteBytes is how much of a table is written with one system call. Pebble's own buffer holds only one block.
const tableWriteBytes = 256 << 10

var tableBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, tableWriteBytes) }}

// bufferedFile buffers the writes to a new table. Each kind of sync first writes the buffer.
type bufferedFile struct {
	vfs.File
	buffer      *bufio.Writer // nil once the file is closed
	beforeWrite func()
}

func newBufferedFile(f vfs.File, beforeWrite func()) *bufferedFile {
	buffer := tableBuffers.Get().(*bufio.Writer)
	buffer.Reset(f)
	return &bufferedFile{File: f, buffer: buffer, beforeWrite: beforeWrite}
}

func (f *bufferedFile) Write(p []byte) (int, error) {
	if f.buffer == nil {
		return 0, os.ErrClosed
	}
	f.beforeWrite()
	return f.buffer.Write(p)
}

func (f *bufferedFile) Sync() error { return f.flushAnd(f.File.Sync) }

func (f *bufferedFile) SyncData() error { return f.flushAnd(f.File.SyncData) }

func (f *bufferedFile) SyncTo(length int64) (isFullSync bool, err error) {
	err = f.flushAnd(func() (err error) {
		isFullSync, err = f.File.SyncTo(length)
		return err
	})
	return isFullSync, err
}

// flushAnd writes the buffer, and syncs. If either fails, it closes the file. Pebble would remove
// the table without closing it, so each failed compaction would keep its disk space.
func (f *bufferedFile) flushAnd(syncFile func() error) error {
	if f.buffer == nil {
		return os.ErrClosed
	}
	err := f.buffer.Flush()
	if err == nil {
		err = syncFile()
	}
	if err != nil {
		_ = f.Close() // keep the first error, which is more informative
	}
	return err
}

func (f *bufferedFile) Close() error {
	if f.buffer == nil {
		return os.ErrClosed
	}
	err := f.buffer.Flush()
	f.buffer.Reset(nil)
	tableBuffers.Put(f.buffer)
	f.buffer = nil
	return errors.Join(err, f.File.Close())
}
