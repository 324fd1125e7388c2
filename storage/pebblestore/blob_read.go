package pebblestore

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// blobFS is a file system that handles the faults of blob files before Pebble sees them. Pebble
// reports no corrupt block of a blob file, and panics at a corrupt footer or a missing file. For
// writes, see blob_write.go.
type blobFS struct {
	*tableFS
	rewrites blobRewriteController
	report   func(pebble.DataCorruptionInfo)
	fatal    func(string) // Options.Fatal
}

func newBlobFS(tables *tableFS, events *pebble.EventListener, fatal func(string)) *blobFS {
	b := &blobFS{tableFS: tables, report: events.DataCorruption, fatal: fatal}
	b.rewrites.report = events.BackgroundError
	return b
}

// noKeys is a range that contains no stored key. It stands in for the key range of a corrupt blob
// file in the list of corrupt files. After a downgrade, an older release would delete all keys in a
// listed range, so the real range must not be listed.
var noKeys = storage.Range{Lower: []byte{0xfe}, Upper: []byte{0xff}}

// corrupt reports a corrupt blob file. It returns an error that Pebble does not recognize as corruption.
func (b *blobFS) corrupt(path, cause string) error {
	err := fmt.Errorf("%w: %s: %s", storage.ErrCorrupt, path, cause)
	b.report(corruption(path, noKeys, err))
	return err
}

// Open implements vfs.FS.
func (b *blobFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := b.tableFS.Open(path, options...)
	switch {
	case !isBlob(path):
		return f, err
	case errors.Is(err, os.ErrNotExist):
		return nil, b.corrupt(path, "the file is missing")
	case pebble.IsCorruptionError(err):
		return nil, b.corrupt(path, err.Error())
	case err != nil:
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && info.Size() < tablerepair.BlobFooterBytes {
		err = b.corrupt(path, "the file is truncated")
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &checkedBlob{File: f, fs: b, path: path, number: blobNumber(b.PathBase(path))}, nil
}

// checkedBlob is a blob file that checks what is read from it. Each of Pebble's reads is one block, or the footer.
type checkedBlob struct {
	vfs.File
	fs     *blobFS
	path   string
	number uint64
	// readEnd and prefetchEnd are the offsets at which the last read and the last read-ahead have ended.
	readEnd, prefetchEnd atomic.Int64
}

// readAhead prefetches if a read closely follows the last one. A scan reads each blob file in
// order, but alternates between more files than Pebble's own read-ahead keeps track of.
func (f *checkedBlob) readAhead(offset, size int64) {
	const skippedValuesMax, aheadBytes = 2, 256 << 10
	end := offset + size
	gap := offset - f.readEnd.Swap(end)
	isSequential := 0 <= gap && gap <= skippedValuesMax*size
	ahead := f.prefetchEnd.Load() - end
	if isSequential && (ahead < size || ahead > aheadBytes) {
		f.prefetchEnd.Store(end + aheadBytes)
		_ = f.Prefetch(end, aheadBytes) // it is only a hint
	}
}

func (f *checkedBlob) ReadAt(p []byte, offset int64) (int, error) {
	f.readAhead(offset, int64(len(p)))
	n, err := f.File.ReadAt(p, offset)
	switch {
	case err == nil && !tablerepair.IsBlock(p) && !tablerepair.IsBlobFooter(p, f.number):
		return 0, f.fs.corrupt(f.path, fmt.Sprintf("the block at byte %d is corrupt", offset))
	case pebble.IsCorruptionError(err):
		return 0, f.fs.corrupt(f.path, err.Error())
	case err != nil && f.number == f.fs.rewrites.input.Load():
		// Pebble panics if a read fails while it rewrites a blob file, so end the process first. If the
		// file is intact, its repair loses nothing.
		return 0, f.fs.corrupt(f.path, err.Error())
	}
	return n, err
}
