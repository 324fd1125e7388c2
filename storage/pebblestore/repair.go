package pebblestore

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

const (
	// keptDir is the folder in the store's directory that keeps corrupt tables after they were replaced.
	keptDir = "damaged"
	// sectorBytes is the unit in which a corrupt file is read. A read error loses only that many bytes.
	sectorBytes = 4 << 10
)

// repair rebuilds each corrupt file from its readable blocks. The store must not be open.
func (d *corruptionList) repair(newOptions func() *pebble.Options) error {
	corrupt := slices.DeleteFunc(slices.Clone(d.entries), corruptionEntry.isLoss)
	if len(corrupt) == 0 {
		return nil
	}
	o := newOptions()
	o.ReadOnly = true
	o.EnsureDefaults()
	tables, err := listTables(d.dir, o)
	if err != nil {
		return err
	}
	var names []string
	for _, e := range corrupt {
		names = append(names, e.Table)
		if isBlob(e.Table) {
			continue
		}
		if err := d.repairTable(e.Table, boundsOf(e, tables), o); err != nil {
			return fmt.Errorf("repairing the table %s: %w", e.Table, err)
		}
	}
	if slices.ContainsFunc(tables, refersToBlobs) {
		if err := d.repairBlobs(names, newOptions); err != nil {
			return err
		}
	}
	d.entries = slices.DeleteFunc(d.entries, func(e corruptionEntry) bool { return slices.Contains(names, e.Table) })
	return d.save()
}

func listTables(dir string, o *pebble.Options) ([]pebble.SSTableInfo, error) {
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	levels, err := db.SSTables()
	return slices.Concat(levels...), errors.Join(err, db.Close())
}

func tableName(t pebble.SSTableInfo) string { return t.BackingSSTNum.String() + ".sst" }

// boundsOf returns the key ranges for which the store uses a corrupt table's file. Several virtual
// tables may share one file.
func boundsOf(e corruptionEntry, tables []pebble.SSTableInfo) (bounds []storage.Range) {
	for _, t := range tables {
		if tableName(t) == e.Table {
			bounds = append(bounds, keysOf(t))
		}
	}
	if bounds == nil { // Pebble may know an ingested table only from its write-ahead log
		return []storage.Range{e.Range}
	}
	return bounds
}

// repairTable replaces the named sstable by one built from its readable blocks. It durably records
// the lost key ranges first, so it can be repeated after a crash at any point.
func (d *corruptionList) repairTable(name string, bounds []storage.Range, o *pebble.Options) error {
	file, err := readSectors(d.fs, d.path(name))
	if errors.Is(err, os.ErrNotExist) {
		return nil // a compaction has replaced the table without reading the corrupt block
	}
	if err != nil {
		return err
	}
	repaired, lost, err := tablerepair.Repair(file, o)
	if err != nil {
		return err
	}
	for _, b := range bounds {
		if err := d.recordLost(b.Intersect(lost)); err != nil {
			return err
		}
	}
	if err := d.keep(name); err != nil {
		return err
	}
	return d.replace(name, repaired)
}

// readSectors returns a file's contents, with zeros for the sectors that the disk can't read. It
// fails if it can read nothing of a blob file: then probably the whole disk is offline, and the
// values are intact.
func readSectors(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	file := make([]byte, info.Size())
	isReadable := len(file) == 0
	for at := 0; at < len(file); at += sectorBytes {
		_, err := f.ReadAt(file[at:min(at+sectorBytes, len(file))], int64(at))
		if err != nil && !errors.Is(err, syscall.EIO) {
			return nil, err
		}
		isReadable = isReadable || err == nil
	}
	if !isReadable && isBlob(path) {
		return nil, fmt.Errorf("%w in every sector of the file: repair the disk, or remove the file and lose its values",
			syscall.EIO)
	}
	return file, nil
}

// keep links a file into keptDir, unless an earlier attempt has done so.
func (d *corruptionList) keep(name string) error {
	dir := d.path(keptDir)
	if err := d.fs.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	err := vfs.LinkOrCopy(d.fs, d.path(name), d.fs.PathJoin(dir, name))
	if err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return errors.Join(d.syncDir(dir), d.syncDir(d.dir))
}

// KeepsDamagedTables reports whether the store still has the files of corrupt tables that Open has replaced.
func (s *Store) KeepsDamagedTables() bool {
	_, err := s.damage.fs.Stat(s.damage.path(keptDir))
	return err == nil
}

// RemoveDamagedTables removes the files of corrupt tables that Open has replaced.
func (s *Store) RemoveDamagedTables() error { return s.damage.fs.RemoveAll(s.damage.path(keptDir)) }
