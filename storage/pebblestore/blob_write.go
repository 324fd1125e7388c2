package pebblestore

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// Pebble panics if the last write or the sync of a blob file fails. If an earlier write fails,
// Pebble leaves the file on the disk. The types in this file hide those errors from Pebble.

const (
	// blobRewriteWrites is Pebble's write category for the output of a blob file rewrite.
	blobRewriteWrites = vfs.DiskWriteCategory("pebble-blob-file-rewrite")
	// flushWrites is the category of the files that flushes write.
	flushWrites = vfs.DiskWriteCategory("pebble-memtable-flush")
	// pebbleBufferBytes is the size of Pebble's own write buffer. Only the last write to a file is smaller.
	pebbleBufferBytes = 4 << 10
)

// Create implements vfs.FS.
func (b *blobFS) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == blobRewriteWrites {
		return b.createRewritten(path)
	}
	f, err := b.tableFS.Create(path, category)
	hasTable := category == flushWrites || category == compactionWrites
	if err != nil || !isBlob(path) || !hasTable {
		return f, err
	}
	// Pebble can't handle a write error on a blob file, so report it through the sstable that the same
	// flush or compaction finishes afterwards. Pebble then removes both files.
	return &errorCapturingFile{File: f, failed: func(err error) { b.failTables(category, err) }}, nil
}

// errorCapturingFile wraps a file that is being written, and hides its errors from the writer. It
// passes the first error to a callback, and ignores all later writes.
type errorCapturingFile struct {
	vfs.File
	failed    func(error)
	hasFailed bool
}

func (f *errorCapturingFile) do(operation func() error) error {
	if f.hasFailed {
		return nil
	}
	if err := operation(); err != nil {
		f.abandon()
		f.failed(err)
	}
	return nil
}

func (f *errorCapturingFile) abandon() {
	f.hasFailed = true
	_ = f.File.Close() // it may be closed already
}

func (f *errorCapturingFile) Write(p []byte) (int, error) {
	return len(p), f.do(func() error {
		_, err := f.File.Write(p)
		return err
	})
}

func (f *errorCapturingFile) SyncTo(length int64) (isFullSync bool, err error) {
	err = f.do(func() (err error) {
		isFullSync, err = f.File.SyncTo(length)
		return err
	})
	return isFullSync, err
}

func (f *errorCapturingFile) Sync() error     { return f.do(f.File.Sync) }
func (f *errorCapturingFile) SyncData() error { return f.do(f.File.SyncData) }
func (f *errorCapturingFile) Close() error    { return f.do(f.File.Close) }

// rewrittenBlob is the output file of a blob rewrite. Pebble can't handle its write errors, and
// there is no table to report them through. So it refuses writes well before the disk is full, and
// a disk error ends the process.
type rewrittenBlob struct {
	errorCapturingFile
	fs             *blobFS
	path           string
	uncheckedBytes int // bytes written since the free space was checked
}

func (b *blobFS) createRewritten(path string) (vfs.File, error) {
	f := &rewrittenBlob{fs: b, path: path}
	err := f.checkSpace(0)
	if err == nil {
		f.File, err = b.tableFS.Create(path, blobRewriteWrites)
	}
	if err != nil {
		return nil, err
	}
	f.failed = func(err error) { logger{fatal: b.fatal}.Fatalf("storage: writing %s: %v", path, err) }
	b.rewrites.output.Store(f)
	return f, nil
}

// checkSpace returns an error unless there is space for a write of the given size, and for all
// writes up to the next check.
func (f *rewrittenBlob) checkSpace(size int) error {
	return f.fs.checkSpace(f.fs.PathDir(f.path), f.fs.reserveBytes()+int64(size)+2*spaceCheckBytes)
}

func (f *rewrittenBlob) Write(p []byte) (int, error) {
	f.uncheckedBytes += len(p)
	mayBeLast := len(p) < pebbleBufferBytes || bytes.HasSuffix(p, []byte(tablerepair.BlobMagic))
	if f.uncheckedBytes >= spaceCheckBytes && !mayBeLast {
		f.uncheckedBytes = 0
		if err := f.checkSpace(len(p)); err != nil {
			f.abandon()
			return 0, err
		}
	}
	return f.errorCapturingFile.Write(p)
}

func (f *rewrittenBlob) discard() {
	f.abandon()
	_ = f.fs.Remove(f.path) // if this fails, the next Open removes the file
}
