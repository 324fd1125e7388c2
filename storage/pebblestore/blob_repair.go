package pebblestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// repairBlobs repairs the blob files in names, a list of corrupt tables and blob files. The caller
// must have repaired the tables first.
//
// repairBlobs also compacts each repaired table that refers to blob files. Such a table's list of
// live values is incomplete, so Pebble would lose values when it rewrites a blob file.
func (d *corruptionList) repairBlobs(names []string, newOptions func() *pebble.Options) error {
	o := newOptions()
	err := d.withDB(o, func(db *pebble.DB) error {
		for _, name := range names {
			if err := d.repairBlob(db, name, o); err != nil {
				return fmt.Errorf("repairing the blob file %s: %w", name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	isRepaired := func(t pebble.SSTableInfo) bool { return refersToBlobs(t) && slices.Contains(names, tableName(t)) }
	// Reopen the database, because Pebble does not notice files that were recreated while it was open.
	return d.withDB(newOptions(), func(db *pebble.DB) error {
		return compactTables(db, isRepaired, func(r storage.Range) error {
			return db.Compact(context.Background(), r.Lower, r.Upper, false)
		})
	})
}

// withDB opens the database without automatic compactions, passes it to the given function, and
// closes it.
func (d *corruptionList) withDB(o *pebble.Options, use func(*pebble.DB) error) error {
	o.DisableAutomaticCompactions = true
	o.DisableTableStats = true // they open every table, so another corrupt one would interrupt the repair
	o.L0StopWritesThreshold = math.MaxInt32
	o.EnsureDefaults()
	db, err := pebble.Open(d.dir, o)
	if err != nil {
		return err
	}
	err = use(db)
	return errors.Join(err, db.Close())
}

// repairBlob deletes the keys whose values are unreadable, and then replaces the file. It can be
// repeated after a crash at any point. It does nothing unless name is a blob file in use.
func (d *corruptionList) repairBlob(db *pebble.DB, name string, o *pebble.Options) error {
	blob, err := findBlobFile(db, name)
	if blob == nil || err != nil {
		return err
	}
	references, err := d.referencesTo(db, blob.id, o)
	if err != nil {
		return err
	}
	file, err := readSectors(d.fs, d.path(name))
	if err == nil {
		err = d.keep(name)
	}
	if err != nil {
		return err
	}
	repaired, lost, err := tablerepair.RepairBlob(file, blob.number, blob.number != blob.id, references)
	if err != nil {
		return err
	}
	if err := d.deleteLost(db, blob.id, lost); err != nil {
		return err
	}
	return d.replace(name, repaired)
}

// referencesTo returns the references of all tables to a blob file, those of overwritten and deleted keys included.
func (d *corruptionList) referencesTo(
	db *pebble.DB, id uint64, o *pebble.Options,
) ([]tablerepair.BlobReference, error) {
	levels, err := db.SSTables()
	if err != nil {
		return nil, err
	}
	var all []tablerepair.BlobReference
	for _, t := range slices.Concat(levels...) {
		for position, referenced := range t.GetBlobReferenceFiles() {
			if uint64(referenced) != id {
				continue
			}
			path := d.path(tableName(t))
			table, err := readSectors(d.fs, path)
			if err != nil {
				return nil, err
			}
			references, err := tablerepair.BlobReferences(table, position, o)
			if err != nil {
				o.EventListener.DataCorruption(corruption(path, keysOf(t), err))
				return nil, err
			}
			all = append(all, references...)
		}
	}
	return all, nil
}

// deleteLost deletes those of the given keys whose current value is in the blob file with the given
// id. It first records them as lost.
func (d *corruptionList) deleteLost(db *pebble.DB, id uint64, keys [][]byte) error {
	it, err := db.NewIter(nil)
	if err != nil {
		return err
	}
	deletions := db.NewBatch()
	defer deletions.Close()
	var lost []storage.Range
	for _, key := range keys {
		if !it.SeekPrefixGE(key) {
			err = cmp.Or(err, it.Error())
		} else if source := it.LazyValue().Fetcher; source != nil && uint64(source.BlobFileID) == id {
			lost = append(lost, storage.Range{Lower: key, Upper: storage.Successor(key)})
			err = cmp.Or(err, deletions.Delete(key, nil))
		}
	}
	if err := cmp.Or(err, it.Close()); err != nil {
		return err
	}
	if err := d.recordLost(lost); err != nil {
		return err
	}
	return deletions.Commit(pebble.Sync)
}
