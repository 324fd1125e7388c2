package faultfs

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// spaceQuota tracks the used space and its limit. Each file counts with its size.
type spaceQuota struct {
	dir string

	mu struct {
		sync.Mutex
		limit int64 // in bytes; 0 means no limit
		// used is an upper bound of the files' total size. Removals reduce it only when the files are
		// counted again.
		used int64
	}
}

// SetLimit limits the file system to a number of bytes. 0 removes the limit. Operations that need more
// fail with ENOSPC, and statfs shows the limit. Existing data stays.
func (f *FS) SetLimit(bytes int64) {
	f.quota.mu.Lock()
	defer f.quota.mu.Unlock()
	f.quota.mu.limit = bytes
	f.quota.mu.used = used(f.quota.dir)
}

// Used returns how many bytes the files hold.
func (f *FS) Used() int64 { return used(f.quota.dir) }

// grow reserves space for more bytes, or returns ENOSPC.
func (r *spaceQuota) grow(bytes int64) syscall.Errno {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.limit == 0 || bytes <= 0 {
		return 0
	}
	if r.mu.used+bytes > r.mu.limit {
		r.mu.used = used(r.dir)
	}
	if r.mu.used+bytes > r.mu.limit {
		return syscall.ENOSPC
	}
	r.mu.used += bytes
	return 0
}

// entry reserves space for a new entry in a directory. It counts as one page.
func (r *spaceQuota) entry() syscall.Errno { return r.grow(pageBytes) }

func (r *spaceQuota) statfs(out *fuse.StatfsOut) syscall.Errno {
	var s syscall.Statfs_t
	if err := syscall.Statfs(r.dir, &s); err != nil {
		return fs.ToErrno(err)
	}
	out.FromStatfsT(&s)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.limit == 0 {
		return 0
	}
	r.mu.used = used(r.dir)
	free := uint64(max(0, r.mu.limit-r.mu.used)) / pageBytes
	out.Bsize, out.Frsize = pageBytes, pageBytes
	out.Blocks = uint64(r.mu.limit) / pageBytes
	out.Bfree = free
	out.Bavail = free
	return 0
}

// used counts the bytes below a directory. It skips files that disappear while it counts.
func used(dir string) int64 {
	var sum int64
	_ = filepath.WalkDir(dir, func(_ string, d os.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			sum += info.Size()
		}
		return nil
	})
	return sum
}
