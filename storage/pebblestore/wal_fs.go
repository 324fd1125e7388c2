package pebblestore

import (
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// walFS is a file system that counts and times the syncs of write-ahead logs, since every write
// waits for one. It also reports each failure to write a log. Normally Pebble returns such a
// failure to the writers that wait for the sync. But if the log is full at that moment, Pebble
// panics first, in a place where the store can't recover from the panic.
type walFS struct {
	vfs.FS
	dir     string       // the store's directory
	reserve func() int64 // Options.ReserveBytes
	// reuse is held while an old log is reused or removed.
	reuse sync.Mutex
	// logs maps the path of each log that the store has created, and has not removed or reused, to its *walFile.
	logs sync.Map
	// refusesReuse is true while a purge replaces the logs. A reused file keeps the end of its old log.
	refusesReuse atomic.Bool
	// failed is called with each write or sync error once the store is open (walFS.running). Until
	// then, Open returns the error instead.
	failed  func(error)
	running atomic.Bool

	count   atomic.Uint64
	time    atomic.Int64 // nanoseconds of all syncs together
	longest atomic.Int64 // nanoseconds
	// lastFast is the value of count after the last sync that was faster than slowSync, or 0.
	lastFast atomic.Uint64
}

// A disk is slow while each of its last slowSyncs syncs has taken at least slowSync. Fewer such syncs may
// just have had much to write.
const (
	slowSync  = 100 * time.Millisecond
	slowSyncs = 8
)

// isSlow reports whether the disk is slow. After a start, it judges by the syncs so far.
func (c *walFS) isSlow() bool {
	lastFast := c.lastFast.Load()
	slow := c.count.Load() - lastFast
	return slow >= slowSyncs || (slow > 0 && lastFast == 0)
}

// Unwrap implements vfs.FS.
func (c *walFS) Unwrap() vfs.FS { return c.FS }

// Create implements vfs.FS.
func (c *walFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	small := isLog(name) && c.isShort()
	f, err := c.FS.Create(name, category)
	return c.wrap(name, f, small, err)
}

// ReuseForWrite implements vfs.FS. Pebble writes new logs over old ones.
func (c *walFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	c.reuse.Lock()
	defer c.reuse.Unlock()
	c.logs.Delete(oldname)
	// Store.removeFlushedLogs may have removed the old log, or a job that removes old *.log files.
	if _, err := c.Stat(oldname); errors.Is(err, os.ErrNotExist) {
		return c.Create(newname, category)
	}
	if c.refusesReuse.Load() || c.isShort() {
		if err := c.Remove(oldname); err != nil {
			return nil, c.check(err)
		}
		return c.Create(newname, category)
	}
	f, err := c.FS.ReuseForWrite(oldname, newname, category)
	return c.wrap(newname, f, false, err)
}

// Remove implements vfs.FS.
func (c *walFS) Remove(name string) error {
	c.logs.Delete(name)
	return c.FS.Remove(name)
}

// takeVanishedLogs returns the logs that another program has removed or rotated since the last call.
func (c *walFS) takeVanishedLogs() (paths []string) {
	for key, log := range c.logs.Range {
		path := key.(string)
		if !c.hasVanished(path, log.(*walFile).hasRecords.Load()) {
			continue
		}
		if _, isExpected := c.logs.LoadAndDelete(path); isExpected { // the store may just have removed it itself
			paths = append(paths, path)
		}
	}
	return paths
}

// hasVanished reports whether a log is missing, or has lost its first record. A rotation leaves an empty file,
// in which later writes leave a hole of zeros.
func (c *walFS) hasVanished(path string, hasRecords bool) bool {
	f, err := c.Open(path)
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	defer f.Close()
	if !hasRecords {
		return false
	}
	var header [8]byte // has the record's checksum, length and type, which is never 0
	_, err = f.ReadAt(header[:], 0)
	return errors.Is(err, io.EOF) || err == nil && header == [8]byte{}
}

func isLog(name string) bool { return strings.HasSuffix(name, ".log") }

func (c *walFS) wrap(name string, f vfs.File, small bool, err error) (vfs.File, error) {
	if !isLog(name) {
		return f, err
	}
	if err != nil {
		return nil, c.check(err)
	}
	log := &walFile{File: f, fs: c, small: small}
	c.logs.Store(name, log)
	return log, nil
}

// OpenDir implements vfs.FS. A new log exists only after its directory was synced, so a failed sync
// of the directory is reported like a failure to write the log.
func (c *walFS) OpenDir(name string) (vfs.File, error) {
	f, err := c.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &walDir{f, c}, nil
}

// check returns err. If err is not nil and the store is open, check first reports it to c.failed.
func (c *walFS) check(err error) error {
	if err != nil && c.running.Load() {
		c.failed(err)
	}
	return err
}

func (c *walFS) observe(began time.Time) {
	took := int64(time.Since(began))
	if count := c.count.Add(1); took < int64(slowSync) {
		c.lastFast.Store(count)
	}
	c.time.Add(took)
	for {
		longest := c.longest.Load()
		if took <= longest || c.longest.CompareAndSwap(longest, took) {
			return
		}
	}
}

func (c *walFS) usage() storage.Usage {
	return storage.Usage{
		WALSyncs:       c.count.Load(),
		WALSyncTime:    time.Duration(c.time.Load()),
		WALSyncLongest: time.Duration(c.longest.Load()),
	}
}

type walFile struct {
	vfs.File
	fs    *walFS
	small bool // the log gets no preallocated space
	// These are offsets in the log. Invariant: allocated is at most requested.
	written, allocated, requested int64
	// hasRecords is true once a sync has followed a write.
	hasRecords atomic.Bool
}

func (f *walFile) Write(p []byte) (int, error) {
	f.written += int64(len(p))
	if f.written > f.allocated && f.allocated < f.requested {
		_ = f.allocateStep() // it only saves time
	}
	n, err := f.File.Write(p)
	return n, f.fs.check(err)
}

func (f *walFile) Sync() error {
	defer f.fs.observe(time.Now())
	return f.synced(f.File.Sync())
}

func (f *walFile) SyncData() error {
	defer f.fs.observe(time.Now())
	return f.synced(f.File.SyncData())
}

// synced records the outcome of a sync, and returns it.
func (f *walFile) synced(err error) error {
	if err == nil && f.written > 0 {
		f.hasRecords.Store(true)
	}
	return f.fs.check(err)
}

func (f *walFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.fs.check(err)
}

type walDir struct {
	vfs.File
	fs *walFS
}

func (d *walDir) Sync() error { return d.fs.check(d.File.Sync()) }
