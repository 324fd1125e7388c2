package pebblestore

import (
	"errors"
	"fmt"
	"io"
	"os"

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
