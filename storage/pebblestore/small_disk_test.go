package pebblestore

import (
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// smallDisk is a disk with room for so many bytes of files.
type smallDisk struct {
	vfs.FS
	t testing.TB

	mu struct {
		sync.Mutex
		size int64
		// created counts the tables that were begun.
		created int
	}
}

func newSmallDisk(t testing.TB, size int64) *smallDisk {
	d := &smallDisk{FS: vfs.NewMem(), t: t}
	d.mu.size = size
	return d
}

func (d *smallDisk) setSize(size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.size = size
}

func (d *smallDisk) tablesCreated() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.created
}

func (d *smallDisk) Unwrap() vfs.FS { return d.FS }

// used is what the files take.
func (d *smallDisk) used() int64 {
	names, err := d.List(testDir)
	if err != nil {
		d.t.Error(err)
	}
	sum := int64(0)
	for _, name := range names {
		if info, err := d.Stat(d.PathJoin(testDir, name)); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

func (d *smallDisk) free() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(0, d.mu.size-d.used())
}

func (d *smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: uint64(d.free()), TotalBytes: 1 << 40}, nil
}

func (d *smallDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	if err != nil {
		return nil, err
	}
	if isTable(name) {
		d.mu.Lock()
		d.mu.created++
		d.mu.Unlock()
	}
	return &smallDiskFile{f, d}, nil
}

type smallDiskFile struct {
	vfs.File
	disk *smallDisk
}

func (f *smallDiskFile) Write(p []byte) (int, error) {
	if f.disk.free() < int64(len(p)) {
		return 0, syscall.ENOSPC
	}
	return f.File.Write(p)
}
