package pebblestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
)

const (
	// ingestDir is the folder in the store's directory in which tables are written before Pebble ingests them.
	ingestDir = "ingest"
	// ingestBytesMin is the minimum total size of the ranges that are ingested together. Each table
	// costs a sync, and stays a file of its own until a compaction happens to include it. So
	// smaller ranges are stored as usual.
	ingestBytesMin = 512 << 10
)

// ingester stores the bulk-loaded ranges of a batch (see storage.Batch.Fill) as finished tables.
// Their keys then skip the write-ahead log, the memtable, and most compactions.
type ingester struct {
	db      *pebble.DB
	fs      vfs.FS
	dir     string
	options sstable.WriterOptions
	log     *slog.Logger
	yields  *yieldPolicy
	splits  *splitPolicy
	tables  atomic.Uint64 // counts the tables, to give each a name of its own

	wal  *walFS
	redo *redoLog
}

// newIngester returns the ingester of the database in dir, which was opened with o. It removes the
// tables that a crash has left unfinished.
func newIngester(
	db *pebble.DB, dir string, o *pebble.Options, yields *yieldPolicy, splits *splitPolicy, wal *walFS, store Options,
) *ingester {
	log := store.Logger
	o = o.Clone()
	o.EnsureDefaults()
	in := &ingester{
		db: db, fs: o.FS, dir: o.FS.PathJoin(dir, ingestDir), log: log, yields: yields, splits: splits,
		options: o.MakeWriterOptions(len(o.Levels)-1, db.TableFormat()),
		wal:     wal, redo: newRedoLog(db, store.RedoMark),
	}
	if !o.ReadOnly {
		if err := in.fs.RemoveAll(in.dir); err != nil {
			event.IngestLeftovers.Report(log, "path", in.dir, "error", err)
		}
	}
	return in
}

// isAllowed reports whether the store may ingest tables now. An ingestion takes up to seven syncs in a row,
// for which all writes wait. On a slow disk, they would time out.
func (in *ingester) isAllowed() bool { return !in.wal.isSlow() }

var _ storage.Stager = (*Store)(nil)

// Stage implements storage.Stager.
func (s *Store) Stage(runs ...[]storage.Op) []storage.Table {
	size := 0
	for _, sets := range runs {
		size += storage.SizeOf(sets)
	}
	if size < ingestBytesMin || !s.ingest.isAllowed() || !s.gate.Enter() {
		return nil
	}
	defer s.gate.Leave()
	tables, _ := s.ingest.write(runs, nil, stagedWrites) // after an error, Apply tries again and reports it
	return tables
}

// take ingests the bulk-loaded ranges of b as sstables, if they are large enough. It returns the
// remaining ops, which must go through the write-ahead log. If the ingestion fails, it returns all
// ops. If the ops delete a redo record, the caller must call redoLog.end once it has applied them.
func (in *ingester) take(b *storage.Batch) (ops []storage.Op, hasRedo bool) {
	defer in.remove(b.Offered())
	filled, rest := b.Split(ingestBytesMin)
	if len(filled) == 0 || !in.isAllowed() {
		return b.Ops(), false
	}
	record := redoRecord{witness: filled[0][0], rest: rest}
	if isStored, err := in.redo.isStored(record.witness); isStored || err != nil {
		return b.Ops(), false // the key could not tell whether the tables were ingested
	}
	key, err := in.redo.begin(record)
	if err != nil {
		event.IngestFailed.Report(in.log, "error", err)
		return b.Ops(), false
	}
	if err := in.ingest(filled, b.Offered()); err != nil {
		event.IngestFailed.Report(in.log, "error", err)
		rest = slices.Clip(b.Ops())
	}
	return append(rest, storage.Op{Kind: storage.OpDelete, Key: key}), true
}

// ingest adds a table for each run to the database, in one durable step. All other batches wait for
// that step. If a memtable has keys or deletions in the ranges, the batches may also wait until
// that memtable is flushed.
func (in *ingester) ingest(runs [][]storage.Op, offered []storage.Table) error {
	tables, err := in.write(runs, offered, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	defer in.remove(tables)
	// Sync the write-ahead log first. Ingested tables bypass the log, so a crash could otherwise
	// keep the tables but lose earlier batches, or the redo record.
	if err := in.db.LogData(nil, pebble.Sync); err != nil {
		return err
	}
	paths := make([]string, len(tables))
	for i := range tables {
		paths[i] = tables[i].Name
	}
	in.splits.begin(tables)
	defer in.splits.end()
	in.yields.ingestions.Add(1)
	defer in.yields.ingestions.Add(-1)
	return in.db.Ingest(context.Background(), paths)
}

// write returns an sstable for each non-empty run of ops. It reuses one of the given prebuilt
// tables if that has the same ops, and otherwise writes a new one. After an error, it removes the
// tables collected so far.
func (in *ingester) write(
	runs [][]storage.Op, offered []storage.Table, category vfs.DiskWriteCategory,
) (tables []storage.Table, err error) {
	for _, sets := range runs {
		i := slices.IndexFunc(offered, func(t storage.Table) bool { return slices.EqualFunc(t.Sets, sets, isSameSet) })
		if i >= 0 {
			tables = append(tables, offered[i])
		} else if len(sets) > 0 {
			path := in.fs.PathJoin(in.dir, fmt.Sprintf("%d.sst", in.tables.Add(1)))
			tables = append(tables, storage.Table{Sets: sets, Name: path})
			if err := in.writeTable(path, sets, category); err != nil {
				in.remove(tables)
				return nil, err
			}
		}
	}
	return tables, nil
}

// isSameSet reports whether two ops have the same key and value. It is cheap if they share memory,
// as the ops of storage.Batch.Share do.
func isSameSet(a, b storage.Op) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

// remove removes the files of tables. Files that Pebble has ingested are already gone.
func (in *ingester) remove(tables []storage.Table) {
	for _, t := range tables {
		_ = in.fs.Remove(t.Name) // if this fails, the next Open removes the file
	}
}

// writeTable writes ops, which are sorted by key and only set keys, to a new file and syncs it.
func (in *ingester) writeTable(path string, ops []storage.Op, category vfs.DiskWriteCategory) error {
	if err := in.fs.MkdirAll(in.dir, 0o755); err != nil {
		return err
	}
	f, err := in.fs.Create(path, category)
	if err != nil {
		return err
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), in.options)
	for _, op := range ops {
		if err := w.Set(op.Key, op.Value); err != nil {
			return errors.Join(err, w.Close())
		}
	}
	return w.Close()
}
