package logcheck

import (
	"errors"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Recorder is a file system that updates WatermarksFile after each sync of a store's MANIFEST or
// write-ahead log. It does so before the sync returns, and so before any write is acknowledged. The
// update needs no sync of its own: the page cache outlives the process.
type Recorder struct {
	vfs.FS
	dir    string
	failed func(error)

	// mu is held while the file is written, so that the updates stay in order.
	mu struct {
		sync.Mutex
		marks watermarks
		// nextManifest is the watermark of a new MANIFEST that the marker does not name yet.
		nextManifest watermark
		file         vfs.File // nil until the first update
		buffer       []byte
		isFailing    bool
	}
}

// NewRecorder returns the file system for the store in dir. The caller has to pass Pebble's events
// to ManifestCreated, and to close the Recorder after Pebble. The function failed is called when
// updates begin to fail. The watermarks then lag, which does not harm the store.
func NewRecorder(fs vfs.FS, dir string, failed func(error)) *Recorder {
	r := &Recorder{FS: fs, dir: dir, failed: failed}
	r.mu.marks = readWatermarks(fs, dir)
	return r
}

// Unwrap implements vfs.FS.
func (r *Recorder) Unwrap() vfs.FS { return r.FS }

// Create implements vfs.FS.
func (r *Recorder) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := r.FS.Create(path, category)
	if err != nil {
		return nil, err
	}
	return r.watch(path, f)
}

// ReuseForWrite implements vfs.FS.
func (r *Recorder) ReuseForWrite(oldPath, path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := r.FS.ReuseForWrite(oldPath, path, category)
	if err != nil {
		return nil, err
	}
	return r.watch(path, f)
}

// watch wraps a new file, if it needs a watermark.
func (r *Recorder) watch(path string, f vfs.File) (vfs.File, error) {
	name := r.PathBase(path)
	if path != r.PathJoin(r.dir, name) { // as for the files of a checkpoint
		return f, nil
	}
	if number := logFiles.number(name); number != 0 {
		return &watchedFile{File: f, written: watermark{number: number}, synced: r.logSynced}, nil
	}
	if number := manifestFiles.number(name); number != 0 {
		// Pebble syncs the directory only after it has moved the marker. A power loss before that could
		// leave the marker without its MANIFEST.
		if err := r.syncDir(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return &watchedFile{File: f, written: watermark{number: number}, synced: r.manifestSynced}, nil
	}
	return f, nil
}

func (r *Recorder) syncDir() error {
	dir, err := r.OpenDir(r.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (r *Recorder) logSynced(mark watermark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.marks.setLog(mark)
	r.saveLocked()
}

func (r *Recorder) manifestSynced(mark watermark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if mark.number != r.mu.marks.manifest.number {
		r.mu.nextManifest = mark
		return
	}
	r.mu.marks.manifest = mark
	r.saveLocked()
}

// ManifestCreated records that the marker durably names the new MANIFEST.
func (r *Recorder) ManifestCreated(info pebble.ManifestCreateInfo) {
	if info.Err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.marks.manifest = r.mu.nextManifest
	r.saveLocked()
}

// FlushedLogs returns the paths of the logs that no start will read, because the synced part of the
// MANIFEST has all their writes in tables.
func (r *Recorder) FlushedLogs() (paths []string, _ error) {
	r.mu.Lock()
	synced := r.mu.marks.manifest
	r.mu.Unlock()
	f, err := r.Open(r.PathJoin(r.dir, manifestFiles.name(synced.number)))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var firstLog uint64
	s := &scanner{file: io.LimitReader(f, int64(synced.bytes))}
	s.readRecords(func(record []byte) { firstLog = max(firstLog, parseEdit(record)[tagFirstLog]) })
	paths, err = r.pathsBelow(logFiles, firstLog)
	return paths, errors.Join(s.err, err)
}

// Manifest returns the number of the MANIFEST that the marker durably names.
func (r *Recorder) Manifest() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.marks.manifest.number
}

// FormerManifests returns the paths of the MANIFEST files that no start will read.
func (r *Recorder) FormerManifests() ([]string, error) {
	return r.pathsBelow(manifestFiles, r.Manifest())
}

// pathsBelow returns the paths of the files of one kind whose numbers are below end.
func (r *Recorder) pathsBelow(kind fileKind, end uint64) (paths []string, _ error) {
	names, err := r.List(r.dir)
	for _, name := range names {
		if number := kind.number(name); number != 0 && number < end {
			paths = append(paths, r.PathJoin(r.dir, name))
		}
	}
	return paths, err
}

func (r *Recorder) saveLocked() {
	err := r.writeLocked()
	if err != nil && !r.mu.isFailing {
		r.failed(err)
	}
	r.mu.isFailing = err != nil
}

func (r *Recorder) writeLocked() error {
	if r.mu.file == nil {
		// Begin a new file, because the old one may lie on a bad sector, or have a hard link in a copy.
		f, err := r.FS.Create(r.PathJoin(r.dir, WatermarksFile), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		r.mu.file = f
	}
	r.mu.buffer = r.mu.marks.encode(r.mu.buffer)
	_, err := r.mu.file.WriteAt(r.mu.buffer, 0)
	return err
}

// Close makes the watermarks durable.
func (r *Recorder) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.file == nil {
		return
	}
	if err := errors.Join(r.mu.file.Sync(), r.mu.file.Close()); err != nil {
		r.failed(err)
	}
}

// watchedFile is a file that is written from its beginning, and reports its length after each sync.
type watchedFile struct {
	vfs.File
	written watermark
	synced  func(watermark)
	// hasFailed is set after an error. The contents are then unknown, even if a later sync succeeds.
	hasFailed bool
}

func (f *watchedFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	f.written.bytes += uint64(n)
	f.hasFailed = f.hasFailed || err != nil
	return n, err
}

func (f *watchedFile) Sync() error     { return f.afterSync(f.File.Sync()) }
func (f *watchedFile) SyncData() error { return f.afterSync(f.File.SyncData()) }

func (f *watchedFile) afterSync(err error) error {
	f.hasFailed = f.hasFailed || err != nil
	if !f.hasFailed {
		f.synced(f.written)
	}
	return err
}
