package pebblestore

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// keptDir is the folder in the store's directory that keeps corrupt tables after they were replaced.
const keptDir = "damaged"

// repair rebuilds each corrupt file from its readable blocks. The store must not be open.
func (d *corruptionList) repair(files liveFiles, newOptions func() *pebble.Options, report func(Event)) error {
	corrupt := slices.DeleteFunc(slices.Clone(d.entries), corruptionEntry.isLoss)
	if len(corrupt) == 0 {
		return nil
	}
	o := newOptions()
	o.EnsureDefaults()
	var names []string
	for _, e := range corrupt {
		names = append(names, e.Table)
		f, isLive := files[e.Table]
		if !isLive {
			// A compaction has replaced the file. Or it is an ingested table that only the write-ahead
			// log lists so far: then a later read finds the corruption again.
			continue
		}
		report(Event{event.StoreRepairing, d.path(e.Table)})
		if isBlob(e.Table) {
			continue
		}
		if err := d.repairTable(e.Table, f, o); err != nil {
			return fmt.Errorf("repairing the table %s: %w", e.Table, err)
		}
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(files)), isBlob) {
		if err := d.repairBlobs(names, newOptions); err != nil {
			return err
		}
	}
	d.entries = slices.DeleteFunc(d.entries, func(e corruptionEntry) bool { return slices.Contains(names, e.Table) })
	return d.save()
}

func tableName(t pebble.SSTableInfo) string { return t.BackingSSTNum.String() + ".sst" }

// repairTable replaces the named sstable by one built from its readable blocks. It durably records
// the lost key ranges first, so it can be repeated after a crash at any point.
func (d *corruptionList) repairTable(name string, f liveFile, o *pebble.Options) error {
	file, err := readSectors(d.fs, d.path(name))
	if err != nil {
		return err
	}
	repaired, lost, err := tablerepair.Repair(file, int(f.size), f.identity, o)
	if err != nil {
		return err
	}
	for _, b := range f.bounds {
		if err := d.recordLost(b.Intersect(lost)); err != nil {
			return err
		}
	}
	if err := d.keep(name); err != nil {
		return err
	}
	return d.replace(name, repaired)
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
