package pebblestore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A disk returns EIO for a bad sector, and Btrfs and ZFS return it for every wrong bit. That data
// is lost, so the file needs a repair. But a disk that is offline for a while returns EIO too, and
// its data is intact. This file tells the two apart.

const (
	// sectorBytes is the unit in which a corrupt file is read. A read error loses only that many bytes.
	sectorBytes = 4 << 10
	// readAttempts is how often in a row a read has to fail before its sector counts as bad.
	readAttempts = 3
	// rereadPause is how long a repair waits before it reads the failed sectors of a file again.
	rereadPause = 250 * time.Millisecond
)

// retryRead repeats an operation on the file at path that has just failed with EIO. If it keeps
// failing although the disk is online, the error is a pebble.ErrCorruption.
func retryRead(fs vfs.FS, path string, read func() error) (err error) {
	for range readAttempts - 1 {
		err = read()
		if !errors.Is(err, syscall.EIO) {
			return err
		}
	}
	if !isDiskOnline(fs, fs.PathDir(path)) {
		return err
	}
	return fmt.Errorf("%w: bad sector: %w", pebble.ErrCorruption, err)
}

// isDiskOnline reports whether the disk can read the manifest or the options of the store in dir.
func isDiskOnline(fs vfs.FS, dir string) bool {
	names, _ := fs.List(dir) // after an error, there is no file to read
	return slices.ContainsFunc(names, func(name string) bool {
		if !strings.HasPrefix(name, "MANIFEST-") && !strings.HasPrefix(name, "OPTIONS-") {
			return false
		}
		f, err := fs.Open(fs.PathJoin(dir, name))
		if err != nil {
			return false
		}
		defer f.Close()
		return canReadAny(f, 0)
	})
}

// canReadAny reports whether the disk, and not just the page cache, can read f at one of the offsets.
func canReadAny(f vfs.File, offsets ...int) bool {
	evictFromPageCache(f)
	return slices.ContainsFunc(offsets, func(offset int) bool {
		_, err := f.ReadAt(make([]byte, 1), int64(offset))
		return err == nil
	})
}

// readSectors returns a file's contents, with zeros for its bad sectors. It fails if the whole file
// is unreadable, or becomes so meanwhile, because such a file may be intact.
func readSectors(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, unreadableFileError(path, err)
	}
	defer f.Close()
	contents, err := salvageSectors(f)
	if err != nil {
		return nil, unreadableFileError(path, err)
	}
	return contents, nil
}

// salvageSectors reads all sectors of f, and retries the failed ones for as long as that helps.
func salvageSectors(f vfs.File) ([]byte, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	contents := make([]byte, info.Size())
	var read, unread []int // offsets of sectors
	for at := 0; at < len(contents); at += sectorBytes {
		unread = append(unread, at)
	}
	for futilePasses := 0; futilePasses < readAttempts; {
		var failed []int
		for _, at := range unread {
			_, err := f.ReadAt(contents[at:min(at+sectorBytes, len(contents))], int64(at))
			switch {
			case err == nil:
				read = append(read, at)
			case errors.Is(err, syscall.EIO):
				failed = append(failed, at)
			default:
				return nil, err
			}
		}
		switch len(failed) {
		case 0:
			return contents, nil
		case len(unread):
			futilePasses++
		default:
			futilePasses = 0
		}
		if !canReadAny(f, read...) {
			return nil, fmt.Errorf("%w in every sector", syscall.EIO)
		}
		unread = failed
		time.Sleep(rereadPause)
	}
	return contents, nil
}
