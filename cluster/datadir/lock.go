package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gofrs/flock"
)

// LockFile is held by the process that uses the directory, and contains its process id.
const LockFile = "LOCK"

// InUseError says that another process has locked a directory.
type InUseError struct {
	Dir string
	PID string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("the data directory %s is in use by another ringd (process %s): stop that one first, or use another directory", e.Dir, e.PID)
}

// Lock locks an existing directory until the result is closed, or the process ends. It does not
// wait: if the directory is locked already, it returns an *InUseError.
func Lock(dir string) (io.Closer, error) {
	lock, err := tryLock(dir, os.O_RDWR|os.O_CREATE)
	if errors.Is(err, syscall.EIO) {
		return nil, fmt.Errorf("%w; if that lasts and no ringd uses the directory, remove the file", err)
	}
	if err != nil {
		return nil, err
	}
	// The process id only serves error messages, so a bad sector in this file need not stop the member.
	_ = os.WriteFile(filepath.Join(dir, LockFile), fmt.Appendln(nil, os.Getpid()), 0o600)
	return lock, nil
}

// lockReadOnly is like Lock, but writes nothing. Its error wraps fs.ErrNotExist if there is no LockFile.
func lockReadOnly(dir string) (io.Closer, error) { return tryLock(dir, os.O_RDONLY) }

func tryLock(dir string, openFlag int) (io.Closer, error) {
	lock := flock.New(filepath.Join(dir, LockFile), flock.SetFlag(openFlag))
	isLocked, err := lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("locking the data directory %s: %w", dir, err)
	}
	if !isLocked {
		pid, _ := os.ReadFile(lock.Path())
		return nil, &InUseError{Dir: dir, PID: strings.TrimSpace(string(pid))}
	}
	return lock, nil
}
