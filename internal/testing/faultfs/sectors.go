package faultfs

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
)

// SectorBytes is the size of a sector.
const SectorBytes = 4 << 10

// badSectors has the offsets of a file's unreadable sectors.
type badSectors []int64

// remap forgets the bad sectors that lie wholly between two offsets.
func (b *badSectors) remap(begin, end int64) {
	*b = slices.DeleteFunc(*b, func(at int64) bool { return begin <= at && at+SectorBytes <= end })
}

// BreakSectors makes reads fail with EIO in the sectors that hold the bytes from begin to end of a
// file. The name is the path from the mount. Unlike a Fault, a bad sector stays with its file when
// that is renamed. It lasts until it is overwritten or cut off, or until the next Crash.
func (f *FS) BreakSectors(name string, begin, end int64) error {
	x, err := f.open(filepath.Join(f.live, name))
	if err != nil {
		return fmt.Errorf("faultfs: %w", err)
	}
	defer f.release(x)
	x.mu.Lock()
	for at := begin - begin%SectorBytes; at < end; at += SectorBytes {
		x.mu.bad = append(x.mu.bad, at)
	}
	x.mu.Unlock()
	f.dropCaches()
	return nil
}

// checkSectors returns EIO if a byte from begin to end lies in a bad sector.
func (h *handle) checkSectors(begin, end int64) syscall.Errno {
	x, err := h.knownFile()
	if x == nil {
		return fs.ToErrno(err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if slices.ContainsFunc(x.mu.bad, func(at int64) bool { return at < end && begin < at+SectorBytes }) {
		return syscall.EIO
	}
	return 0
}
