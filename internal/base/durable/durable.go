// Package durable makes changes to files and directories survive a power failure. Directories need
// separate calls, because an fsync of a file does not sync its directory entry.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// MakeDir durably creates a private directory and its missing parents.
func MakeDir(path string) error {
	path = filepath.Clean(path)
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || parent == path {
		return err
	}
	if err := MakeDir(parent); err != nil {
		return err
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return SyncDir(parent)
}

// ReplaceFile writes data to the file temporary, and renames that to path. Readers find either the old
// or the new content, also after a crash. The new content is durable after a SyncDir. After an error,
// the temporary file may remain.
func ReplaceFile(path, temporary string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(temporary, path)
}

// SyncDir fsyncs the directory at path, making its entries durable. It does nothing on Windows,
// which has no such call.
func SyncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = f.Sync(); errors.Is(err, syscall.EINVAL) {
		err = nil // the file system can't sync directories
	}
	return errors.Join(err, f.Close())
}
