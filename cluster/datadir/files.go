package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/durable"
)

// ReadBytes returns the content of the named file, or nil if there is no such file.
func (d *Dir) ReadBytes(name string) ([]byte, error) {
	raw, err := ReadVerified(d.Path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the data directory: %w", err)
	}
	return raw, nil
}

// read decodes the named JSON file. It returns false if there is no such file.
func (d *Dir) read(name string, into any) (bool, error) {
	raw, err := d.ReadBytes(name)
	if raw == nil || err != nil {
		return false, err
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return false, fmt.Errorf("data directory: %s: %w: %w", d.Path(name), ErrCorrupt, err)
	}
	return true, nil
}

// write durably replaces the named file with the JSON encoding of v.
func (d *Dir) write(name string, v any) error {
	raw, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return ReplaceFile(d.Path(name), WithChecksumField(raw))
}

// ReplaceFile replaces a file durably and atomically: after a crash, the file holds either
// the old or the new content.
func ReplaceFile(final string, raw []byte) error {
	err := durable.ReplaceFile(final, final+".new", raw, 0o600)
	if err == nil {
		err = durable.SyncDir(filepath.Dir(final))
	}
	if err != nil {
		return fmt.Errorf("writing to the data directory: %w", err)
	}
	return nil
}

// ReadVerified returns the content of a JSON file, unless its checksum is wrong.
func ReadVerified(path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := Verify(raw); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return raw, nil
}

// AddChecksum rewrites a JSON file with a checksum, if it exists and has none.
func AddChecksum(path string, withChecksum func([]byte) []byte) error {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || HasChecksum(raw) {
		return err
	}
	return ReplaceFile(path, withChecksum(bytes.TrimSpace(raw)))
}

// ErrLaterState is returned for a saved state that is intact, but can't be decoded.
var ErrLaterState = errors.New("a later release of ringd has written it: start that release")

// SavedState reads the cluster state in the directory.
func (d *Dir) SavedState() (*state.State, error) {
	path := d.Path(StateFile)
	raw, err := d.ReadBytes(StateFile)
	if err != nil {
		return nil, err
	}
	if raw == nil {
		return nil, fmt.Errorf("%s is missing", path)
	}
	s, err := state.Decode(raw)
	switch {
	case err == nil:
		return s, nil
	case HasChecksum(raw):
		return nil, fmt.Errorf("%s: %w: %w", path, err, ErrLaterState)
	}
	return nil, fmt.Errorf("%s: %w: %w", path, ErrCorrupt, err)
}

// IsMissing reports whether nothing exists at path.
func IsMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
