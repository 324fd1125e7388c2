package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/durable"
)

// readBytes returns the content of the named file, or nil if there is no such file.
func (d *Dir) readBytes(name string) ([]byte, error) {
	raw, err := readVerified(d.Path(name))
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
	raw, err := d.readBytes(name)
	if raw == nil || err != nil {
		return false, err
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return false, fmt.Errorf("data directory: %s: %w: %w", d.Path(name), datadir.ErrCorrupt, err)
	}
	return true, nil
}

// write durably replaces the named file with the JSON encoding of v.
func (d *Dir) write(name string, v any) error {
	raw, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return replaceFile(d.Path(name), datadir.WithChecksumField(raw))
}

// replaceFile replaces a file durably and atomically: after a crash, the file holds either
// the old or the new content.
func replaceFile(final string, raw []byte) error {
	err := durable.ReplaceFile(final, final+".new", raw, 0o600)
	if err == nil {
		err = durable.SyncDir(filepath.Dir(final))
	}
	if err != nil {
		return fmt.Errorf("writing to the data directory: %w", err)
	}
	return nil
}

// readVerified returns the content of a JSON file, unless its checksum is wrong.
func readVerified(path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := datadir.Verify(raw); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return raw, nil
}

// addChecksum rewrites a JSON file with a checksum, if it exists and has none.
func addChecksum(path string, withChecksum func([]byte) []byte) error {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || datadir.HasChecksum(raw) {
		return err
	}
	return replaceFile(path, withChecksum(bytes.TrimSpace(raw)))
}
