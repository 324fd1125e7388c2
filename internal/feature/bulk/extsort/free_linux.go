package extsort

import "golang.org/x/sys/unix"

func freeBytes(dir string) int64 {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Type == unix.TMPFS_MAGIC {
		return 0
	}
	return int64(fs.Bavail) * int64(fs.Frsize)
}
