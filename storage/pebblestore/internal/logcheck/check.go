package logcheck

import (
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// directory is the directory of a store that is not open.
type directory struct {
	fs    vfs.FS
	path  string
	names []string
	marks watermarks
}

// Check returns what the write-ahead logs of the store in dir have lost. It changes nothing, and
// reads no table. The argument found is the result of pebble.Peek.
//
// If it is unknown which tables make up the store, the error is storage.ErrCorrupt. After any
// error, Pebble must not open the store: it deletes the tables that it does not know.
func Check(fs vfs.FS, dir string, found *pebble.DBDesc) ([]Loss, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	d := &directory{fs: fs, path: dir, names: names, marks: readWatermarks(fs, dir)}
	name := fs.PathBase(found.ManifestFilename)
	number := manifestFiles.number(name)
	switch {
	case !found.Exists && d.isNew():
		return nil, nil
	case !found.Exists:
		return nil, corrupt("the file marker.manifest.* is missing")
	case number < d.marks.manifest.number:
		return nil, corrupt("the file marker.manifest.* is outdated: it names %s instead of %s",
			name, manifestFiles.name(d.marks.manifest.number))
	case !slices.Contains(names, name):
		return nil, corrupt("%s is missing", name)
	}
	m, err := d.checkManifest(number)
	if err != nil {
		return nil, err
	}
	return d.checkLogs(m)
}

// isNew reports whether the directory has nothing that a first start writes after the marker.
func (d *directory) isNew() bool {
	newest := max(logFiles.newest(d.names), tableFiles.newest(d.names), blobFiles.newest(d.names))
	return newest == 0 && d.marks == watermarks{}
}

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", storage.ErrCorrupt, fmt.Sprintf(format, args...))
}

func unreadable(name string, err error) error { return fmt.Errorf("%s can't be read: %w", name, err) }

func describeCut(name string, offset uint64) string {
	return fmt.Sprintf("%s is corrupt or truncated at byte %d", name, offset)
}
