package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/ringd/ringd/internal/base/durable"
	"github.com/ringd/ringd/internal/base/yield"
)

// dirStore is a Store backed by a directory. The files that it creates are readable only by their
// owner.
type dirStore struct {
	root    string
	yielder *yield.Yielder // may be nil
}

// Yielding returns s, changed to let requests run while it copies an object into the page cache.
func Yielding(s Store, y *yield.Yielder) Store {
	if d, ok := s.(dirStore); ok {
		d.yielder = y
		return d
	}
	return s
}

func (d dirStore) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

func (d dirStore) String() string { return d.root }

func (d dirStore) Close() {}

func (d dirStore) Put(ctx context.Context, name string, content []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := writeFile(d.path(name), content, d.yielder); err != nil {
		return err
	}
	d.chownToDirOwner(name)
	return nil
}

// WriteFile durably replaces a file, by renaming a temporary one. After a crash the temporary file
// stays, under a name that begins with the file's. A new file is private, and an existing one keeps
// its owner and its mode.
func WriteFile(path string, content []byte) error { return writeFile(path, content, nil) }

func writeFile(path string, content []byte, y *yield.Yielder) error {
	folder := filepath.Dir(path)
	if err := durable.MakeDir(folder); err != nil {
		return err
	}
	f, err := os.CreateTemp(folder, filepath.Base(path)+".tmp")
	if err != nil {
		return err
	}
	if old, err := os.Stat(path); err == nil {
		inherit(f, old)
	}
	if err = y.Write(f, content); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return durable.SyncDir(folder)
}

func (d dirStore) Read(ctx context.Context, name string, offset int64, p []byte) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	f, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("%s: %w", d.path(name), ErrNotFound)
	} else if err != nil {
		return 0, markUnreadable(err)
	}
	defer f.Close()
	n, err := f.ReadAt(p, offset)
	if err == io.EOF {
		err = nil
	}
	return n, markUnreadable(err)
}

// markUnreadable wraps err in ErrUnreadable if it concerns a single file (a permission or I/O
// error).
func markUnreadable(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EIO) {
		return fmt.Errorf("%w: %v", ErrUnreadable, err)
	}
	return err
}

func (d dirStore) List(_ context.Context, folder string) (entries []Entry, _ error) {
	found, err := os.ReadDir(d.path(folder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range found {
		info, err := f.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted meanwhile
		} else if err != nil {
			return nil, err
		}
		entries = append(entries, Entry{Name: f.Name(), IsFolder: f.IsDir(), Size: info.Size(), Stored: info.ModTime()})
	}
	return entries, nil
}

func (d dirStore) Delete(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(d.path(name)))
}
