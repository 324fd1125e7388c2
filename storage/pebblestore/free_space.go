package pebblestore

import (
	"math"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FreeBytes returns the free space of the disk that holds path, without the blocks that only root
// may use. A file system that reports no size, such as a tmpfs without one, is never full.
func FreeBytes(path string) (int64, error) { return freeBytes(vfs.Default, path) }

func freeBytes(fs vfs.FS, path string) (int64, error) {
	usage, err := fs.GetDiskUsage(path)
	if err != nil {
		return 0, err
	}
	if usage.TotalBytes == 0 {
		return math.MaxInt64, nil
	}
	return int64(min(usage.AvailBytes, math.MaxInt64)), nil
}
