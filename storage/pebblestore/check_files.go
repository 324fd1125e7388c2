package pebblestore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/logcheck"
)

// checkFiles checks the files other than tables and blob files, before Pebble sees them. If it fails
// because a file is corrupt or unreadable, it has changed nothing.
func (o Options) checkFiles(d *corruptionList) error {
	if _, err := d.fs.Stat(d.dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	lock, err := pebble.LockDirectory(d.dir, d.fs)
	if err != nil {
		return fmt.Errorf("locking the file LOCK: %w", err)
	}
	defer lock.Close()
	found, err := pebble.Peek(d.dir, d.fs)
	if err != nil {
		return err
	}
	hasOptions := found.OptionsFilename != "" // a first start writes that file last
	if hasOptions && found.FormatMajorVersion < format {
		return fmt.Errorf("%w: the file marker.format-version.* is missing or outdated", storage.ErrCorrupt)
	}
	losses, err := logcheck.Check(d.fs, d.dir, found)
	if err != nil {
		return err
	}
	for _, loss := range losses {
		o.Event(Event{event.StoreCorrupt, fmt.Sprintf("synced writes are lost in %s: %s", d.dir, loss.Detail)})
		if o.ReadOnly {
			d.entries = append(d.entries, corruptionEntry{Range: storage.AllRange()})
		} else if err := d.repairLog(loss); err != nil {
			return fmt.Errorf("repairing the write-ahead log: %w", err)
		}
	}
	if !hasOptions || o.ReadOnly {
		return nil
	}
	if err := checkOptionsFile(d.fs, d.dir, found.OptionsFilename); err != nil {
		// The store takes no setting from this file, and each start writes a new one.
		o.Event(Event{event.StoreCorrupt, fmt.Sprintf("%s is replaced, without a loss: %v", found.OptionsFilename, err)})
		return d.fs.Remove(found.OptionsFilename)
	}
	return nil
}

// adviseRebuild adds what an operator has to do, if err says that a file is corrupt or unreadable.
func (o Options) adviseRebuild(err error, dir string) error {
	advice := fmt.Sprintf("move the directory %s aside, and start again: the member then fetches its keys "+
		"from the other replicas. Keep the old directory if it has the only copy of a key, as with n=1", dir)
	switch {
	case o.ReadOnly:
		return err
	case errors.Is(err, syscall.EIO):
		return fmt.Errorf("%w. Check the disk. If the file stays unreadable, %s", err, advice)
	case errors.Is(err, storage.ErrCorrupt), pebble.IsCorruptionError(err):
		return fmt.Errorf("%w. To recover, %s", err, advice)
	}
	return err
}

// repairLog replaces a log by its records from before the loss. The lost records may have changed
// any key. That is durably recorded first, so the repair can be repeated after a crash at any point.
func (d *corruptionList) repairLog(loss logcheck.Loss) error {
	if err := d.recordLost([]storage.Range{storage.AllRange()}); err != nil {
		return err
	}
	if loss.Name == "" {
		return nil
	}
	if !loss.IsMissing {
		if err := d.keep(loss.Name); err != nil {
			return err
		}
	}
	remainder, err := loss.Remainder(d.fs, d.dir)
	if err != nil {
		return err
	}
	return d.replace(loss.Name, remainder)
}

// keepUnlistedTables keeps the tables that the manifest does not list, and that Pebble may therefore
// delete. An ingested table is at first listed only in a write-ahead log, which may be lost.
func (d *corruptionList) keepUnlistedTables(listed liveFiles) error {
	names, err := d.fs.List(d.dir)
	for _, name := range names {
		if _, isListed := listed[name]; isTable(name) && !isListed {
			err = errors.Join(err, d.keep(name))
		}
	}
	return err
}

// checkOptionsFile returns the error with which Pebble would refuse an OPTIONS file.
func checkOptionsFile(fs vfs.FS, dir, path string) error {
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	if err != nil {
		return err
	}
	o := &pebble.Options{FS: fs}
	o.EnsureDefaults()
	return o.CheckCompatibility(dir, string(text))
}
