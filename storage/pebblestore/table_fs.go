package pebblestore

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// compactionWrites is the category that Pebble gives to files that compactions write.
	compactionWrites = vfs.DiskWriteCategory("pebble-compaction")
	// spaceCheckBytes is how much a compaction writes between two checks of the free space.
	spaceCheckBytes = 1 << 20
	// fullPause is how long a table write sleeps before it returns a disk-full error, to slow down
	// Pebble's retries.
	fullPause = time.Second
)

// tableFS is a file system that buffers the writes to tables and blob files, and watches the free
// space of the disk meanwhile. For reads, see table_read.go.
//
// A compaction fails before it takes the last of the free space. The compaction can be repeated
// later, whereas a full disk ends the process, because the write-ahead log can't be written.
//
// An operation that fails because the disk is full returns only after a pause. Otherwise Pebble would try a
// failed flush again immediately, without end.
type tableFS struct {
	vfs.FS
	reserve func() int64  // Options.ReserveBytes
	closing chan struct{} // closed with the store, to interrupt the pauses
	yields  yieldPolicy
	// raisedReserve replaces a lower reserve during a step of a purge.
	raisedReserve atomic.Int64
	// readFailed is called for each failed read that is no corruption, which Pebble reports itself.
	readFailed func(path string, err error)

	// unverified maps the path of each table that existed at the start to its tablerepair.Identity,
	// until the table is first opened. Checking all tables in advance would delay the start.
	unverified    sync.Map
	readerOptions sstable.ReaderOptions

	mu struct {
		sync.Mutex
		noSpace chan struct{} // closed when the next compaction finds no space
		// blobFailures holds the last blob file write error for each write category (flush or compaction).
		blobFailures map[vfs.DiskWriteCategory]*error
		// reclaims counts the calls of lowerReserve that are in effect. While there is one, reserveMax
		// limits the reserve.
		reclaims   int
		reserveMax int64
	}
}

func newTableFS(fs vfs.FS, reserve func() int64, yield func(), readFailed func(string, error)) *tableFS {
	t := &tableFS{FS: fs, reserve: reserve, closing: make(chan struct{}), readFailed: readFailed}
	t.yields.yield = yield
	t.mu.noSpace = make(chan struct{})
	t.mu.blobFailures = make(map[vfs.DiskWriteCategory]*error)
	return t
}

// noSpace returns a channel that is closed when the next compaction finds no space.
func (t *tableFS) noSpace() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.noSpace
}

func (t *tableFS) notifyNoSpace() {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.mu.noSpace)
	t.mu.noSpace = make(chan struct{})
}

// failTables makes Close return err for every sstable that is being written in the given category.
// Call it when writing a blob file has failed, because one of those tables refers to that file.
func (t *tableFS) failTables(category vfs.DiskWriteCategory, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.blobFailures[category] = &err
}

func (t *tableFS) lastBlobFailure(category vfs.DiskWriteCategory) *error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.blobFailures[category]
}

// Unwrap implements vfs.FS.
func (t *tableFS) Unwrap() vfs.FS { return t.FS }

// Create implements vfs.FS.
func (t *tableFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := t.FS.Create(name, category)
	if !isTable(name) && !isBlob(name) {
		return f, err
	}
	if err != nil {
		return nil, t.delayIfFull(err)
	}
	watched := &tableOutputFile{
		File:           f,
		fs:             t,
		name:           name,
		category:       category,
		uncheckedBytes: spaceCheckBytes,
		earlierFailure: t.lastBlobFailure(category),
	}
	return newBufferedFile(watched, func() { t.yields.beforeWrite(category) }), nil
}

// delayIfFull returns err, after a pause if it says that the disk is full.
func (t *tableFS) delayIfFull(err error) error {
	if err != nil && vfs.IsNoSpaceError(err) {
		timer := time.NewTimer(fullPause)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-t.closing:
		}
	}
	return err
}

// lowerReserve limits the reserve until restoreReserve is called. If calls overlap, the first limit
// holds until the last call has ended.
func (t *tableFS) lowerReserve(bytesMax int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.reclaims == 0 {
		t.mu.reserveMax = bytesMax
	}
	t.mu.reclaims++
}

func (t *tableFS) restoreReserve() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.reclaims--
}

// reserveBytes returns how much space compactions must leave free at present.
func (t *tableFS) reserveBytes() int64 {
	reserve := t.reserve()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.reclaims > 0 {
		return min(reserve, t.mu.reserveMax)
	}
	return max(reserve, t.raisedReserve.Load())
}

// checkSpace returns an error if less than the reserve is free in dir.
func (t *tableFS) checkSpace(dir string, reserve int64) error {
	free, err := freeBytes(t, dir)
	if err != nil || free >= reserve {
		return nil // if the free space is unknown, the reserve is not enforced
	}
	return fmt.Errorf("only %d MiB are free, and compactions must leave %d MiB free: %w",
		free>>20, reserve>>20, syscall.ENOSPC)
}

// tableOutputFile is a table or a blob file that is being written.
type tableOutputFile struct {
	vfs.File
	fs             *tableFS
	name           string
	category       vfs.DiskWriteCategory
	uncheckedBytes int // bytes written since the free space was checked
	// earlierFailure is the last blob file write error from before this file was created. Close uses it
	// to recognize newer errors.
	earlierFailure *error
}

func (t *tableOutputFile) Close() error {
	err := t.File.Close()
	if failure := t.fs.lastBlobFailure(t.category); failure != t.earlierFailure && !isBlob(t.name) {
		return *failure
	}
	return err
}

func (t *tableOutputFile) Write(p []byte) (int, error) {
	t.uncheckedBytes += len(p)
	if t.category == compactionWrites && t.uncheckedBytes >= spaceCheckBytes {
		t.uncheckedBytes = 0
		if err := t.fs.checkSpace(t.fs.PathDir(t.name), t.fs.reserveBytes()); err != nil {
			t.fs.notifyNoSpace()
			return 0, t.fs.delayIfFull(err)
		}
	}
	n, err := t.File.Write(p)
	return n, t.fs.delayIfFull(err)
}
