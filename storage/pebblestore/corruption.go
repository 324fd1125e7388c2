package pebblestore

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// corruptionFile is the name of the file that stores a list of corruptionEntry. It exists from the
// discovery of the corruption until Store.Forget.
const corruptionFile = "damaged.json"

// corruptionEntry describes either a corrupt file and its key range, or a key range in which writes
// were lost. Older releases ignore the field Table, and delete all keys in the range.
type corruptionEntry struct {
	storage.Range
	// Table is the name of a file that the next Open has to repair.
	Table string `json:",omitempty"`
	// Checksum covers the other fields. Releases up to 0.5 leave it out.
	Checksum uint32 `json:",omitempty"`
}

func (e corruptionEntry) checksum() uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %x %s", e.Lower, e.Upper, e.Table))
}

func (e corruptionEntry) isCorrupt() bool { return e.Checksum != 0 && e.Checksum != e.checksum() }

func (e corruptionEntry) isLoss() bool { return e.Table == "" }

// corruptionList is the durable list of corrupt tables and lost ranges. Pebble can neither compact
// a corrupt table nor go on without it. So the process ends, and the next Open repairs the table
// (see repair.go).
type corruptionList struct {
	fs  vfs.FS
	dir string

	mu      sync.Mutex // guards entries once Pebble is running
	entries []corruptionEntry
}

func readCorruptionList(fs vfs.FS, dir string) (*corruptionList, error) {
	d := &corruptionList{fs: fs, dir: dir}
	f, err := fs.Open(d.path(corruptionFile))
	if errors.Is(err, os.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("reading %s: %w", d.path(corruptionFile), err)
	}
	if err := json.Unmarshal(b, &d.entries); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", storage.ErrCorrupt, corruptionFile, err)
	}
	if slices.ContainsFunc(d.entries, corruptionEntry.isCorrupt) {
		return nil, fmt.Errorf("%w: %s has a wrong checksum", storage.ErrCorrupt, corruptionFile)
	}
	return d, nil
}

func (d *corruptionList) path(name string) string { return d.fs.PathJoin(d.dir, name) }

// recordFile stores the name and the bounds of a corrupt table for the next Open. It reports
// whether the table was not listed before.
func (d *corruptionList) recordFile(table string, bounds storage.Range) (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.ContainsFunc(d.entries, func(e corruptionEntry) bool { return e.Table == table }) {
		return false, nil
	}
	d.entries = append(d.entries, corruptionEntry{Range: bounds, Table: table})
	return true, d.save()
}

// recordLost durably records that writes in the given key ranges were lost.
func (d *corruptionList) recordLost(lost []storage.Range) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range lost {
		d.entries = append(d.entries, corruptionEntry{Range: r})
	}
	return d.save()
}

func (d *corruptionList) save() error {
	if len(d.entries) == 0 {
		return errors.Join(d.fs.Remove(d.path(corruptionFile)), d.syncDir(d.dir))
	}
	for i, e := range d.entries {
		d.entries[i].Checksum = e.checksum()
	}
	b, err := json.Marshal(d.entries)
	if err != nil {
		return err
	}
	return d.replace(corruptionFile, b)
}

// replace atomically and durably replaces the contents of the named file.
func (d *corruptionList) replace(name string, contents []byte) error {
	temporary := "repaired.new"
	if name == corruptionFile { // use a separate temporary file, because Pebble may report corruption during a repair
		temporary = corruptionFile + ".new"
	}
	if err := replaceFile(d.fs, d.path(name), d.path(temporary), contents); err != nil {
		return err
	}
	return d.syncDir(d.dir)
}

// replaceFile atomically replaces the contents of the file at path, by renaming a temporary file.
// It does not sync the directory.
func replaceFile(fs vfs.FS, path, temporary string, contents []byte) error {
	f, err := fs.Create(temporary, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(contents)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return fs.Rename(temporary, path)
}

func (d *corruptionList) syncDir(path string) error {
	dir, err := d.fs.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Damaged returns the key ranges in which writes were lost to file corruption. A key in such a
// range may be missing, have an older value, or reappear after its deletion. The list survives
// restarts until Forget is called.
func (s *Store) Damaged() []storage.Range {
	s.damage.mu.Lock()
	defer s.damage.mu.Unlock()
	var lost []storage.Range
	for _, e := range s.damage.entries {
		if e.isLoss() {
			lost = append(lost, e.Range)
		}
	}
	return lost
}

// Forget empties the list that Damaged returns. The caller must first have durably recorded the loss.
func (s *Store) Forget() error {
	d := s.damage
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.ContainsFunc(d.entries, corruptionEntry.isLoss) {
		return nil
	}
	d.entries = slices.DeleteFunc(d.entries, corruptionEntry.isLoss)
	if err := d.save(); err != nil {
		return fmt.Errorf("storage: clearing the list of lost ranges: %w", err)
	}
	return nil
}
