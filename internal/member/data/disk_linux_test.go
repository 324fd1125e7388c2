package data

import (
	"math"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// sizeOnly is a file system that only tells its size.
type sizeOnly struct {
	fuse.RawFileSystem
	size fuse.StatfsOut
}

func (s sizeOnly) StatFs(_ <-chan struct{}, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	*out = s.size
	return fuse.OK
}

func TestFreeSpaceIsWhatDfShows(t *testing.T) {
	for name, c := range map[string]struct {
		size fuse.StatfsOut
		want int64
	}{
		"virtiofs":             {fuse.StatfsOut{Frsize: 4096, Bsize: 1 << 20, Blocks: 100, Bfree: 8, Bavail: 3}, 3 * 4096},
		"full but for root":    {fuse.StatfsOut{Frsize: 4096, Bsize: 4096, Blocks: 100, Bfree: 5}, 0},
		"tmpfs without a size": {fuse.StatfsOut{Frsize: 4096, Bsize: 4096}, math.MaxInt64},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDiskMonitor(t.TempDir(), discard)
			disk := sizeOnly{fuse.NewDefaultRawFileSystem(), c.size}
			server, err := fuse.NewServer(disk, d.path, &fuse.MountOptions{DirectMountStrict: true})
			if err != nil {
				t.Skipf("only root mounts a file system, and it needs /dev/fuse: %v", err)
			}
			go server.Serve()
			defer func() { must(t, server.Unmount()) }()
			d.check(1)
			equal(t, "free bytes", d.state().FreeBytes, c.want)
		})
	}
}
