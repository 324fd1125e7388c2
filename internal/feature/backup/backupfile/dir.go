package backupfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/ringd/ringd/internal/base/durable"
)

// Dir is a directory to which one backup is added. Its owner calls Begin or Resume, Commit once the
// backup is complete, and Close in any case.
type Dir struct {
	// Newest is the highest number of a complete backup, or 0.
	Newest int

	path string
	lock *flock.Flock
	file *os.File // the unfinished backup
}

// OpenDir creates the directory if necessary, and locks it against other backups.
func OpenDir(path string) (*Dir, error) {
	if err := durable.MakeDir(path); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(path, ".lock"), flock.SetFlag(os.O_RDWR|os.O_CREATE)) // NFS needs write access
	if isLocked, err := lock.TryLock(); !isLocked {
		return nil, fmt.Errorf("locking %s: %w", path, cmp.Or(err, errLocked))
	}
	d := &Dir{path: path, lock: lock}
	files, err := list(path)
	if err != nil {
		d.Close()
		return nil, err
	}
	if len(files) > 0 {
		d.Newest = files[len(files)-1].number
	}
	return d, nil
}

var errLocked = errors.New("another backup is being written to this directory")

func (d *Dir) unfinished() string { return filepath.Join(d.path, unfinishedName) }

// Begin starts a new backup, discarding any unfinished one.
func (d *Dir) Begin(h Header) (w *Writer, err error) {
	d.closeFile()
	if err := os.Remove(d.unfinished()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	d.file, err = os.OpenFile(d.unfinished(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	return NewWriter(d.file, h)
}

// Resume returns a writer that continues the unfinished backup from its last intact checkpoint. It
// returns nil if there is nothing to resume.
func (d *Dir) Resume() (w *Writer, err error) {
	d.file, err = os.OpenFile(d.unfinished(), os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	w, err = Resume(d.file, d.file)
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
		return nil, err
	}
	if w == nil || w.header.Number <= d.Newest {
		return nil, nil
	}
	if err := d.file.Truncate(w.Size()); err != nil {
		return nil, err
	}
	if _, err := d.file.Seek(w.Size(), io.SeekStart); err != nil {
		return nil, err
	}
	return w, nil
}

// Commit makes the backup durable, renames it to its final name, and returns its path.
func (d *Dir) Commit(h Header) (string, error) {
	if err := errors.Join(d.file.Sync(), d.file.Close()); err != nil {
		// After a failed sync, reads may return bytes that are not on disk. So the backup must not be resumed.
		return "", errors.Join(err, os.Remove(d.unfinished()))
	}
	path := filepath.Join(d.path, fileName(h))
	if err := os.Rename(d.unfinished(), path); err != nil {
		return "", err
	}
	return path, durable.SyncDir(d.path)
}

// Close unlocks the directory. An unfinished backup stays.
func (d *Dir) Close() {
	d.closeFile()
	_ = d.lock.Close() // nothing was written to the lock file
}

func (d *Dir) closeFile() {
	if d.file != nil {
		_ = d.file.Close() // Resume verifies what was written
	}
}
