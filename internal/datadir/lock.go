package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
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

// Lock locks an existing directory until the returned file is closed, or the process ends. It does
// not wait: if the directory is locked already, it returns an *InUseError.
func Lock(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, LockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, syscall.EIO) {
		return nil, fmt.Errorf("locking the data directory: %w; if that lasts and no ringd uses the directory, remove the file", err)
	}
	if err != nil {
		return nil, fmt.Errorf("locking the data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		pid, _ := os.ReadFile(f.Name())
		_ = f.Close()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("locking the data directory %s: %w", dir, err)
		}
		return nil, &InUseError{Dir: dir, PID: strings.TrimSpace(string(pid))}
	}
	// The process id only serves error messages, so a bad sector in this file need not stop the member.
	if f.Truncate(0) == nil {
		_, _ = fmt.Fprintln(f, os.Getpid())
	}
	return f, nil
}
