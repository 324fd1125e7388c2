package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/event"
	"github.com/ringd/ringd/storage"
)

const (
	// ingestDir is the folder in the store's directory in which tables are written before Pebble takes them.
	ingestDir = "ingest"
	// ingestBytesMin is the least size of the ranges that are ingested together. Each table costs a sync, and stays
	// a file of its own until a compaction happens to include it. So smaller ranges are stored as usual.
	ingestBytesMin = 1 << 20
)

// ingester stores the filled ranges of a batch (see storage.Batch.Fill) as finished tables. Their keys then
// skip the write-ahead log, the memtable, and most compactions.
type ingester struct {
	db      *pebble.DB
	fs      vfs.FS
	dir     string
	options sstable.WriterOptions
	log     *slog.Logger
	tables  atomic.Uint64 // counts the tables, to give each a name of its own
}

// newIngester returns the ingester of the database in dir, which was opened with o. It removes the tables that
// a crash has left unfinished.
func newIngester(db *pebble.DB, dir string, o *pebble.Options, log *slog.Logger) *ingester {
	o = o.Clone()
	o.EnsureDefaults()
	in := &ingester{
		db: db, fs: o.FS, dir: o.FS.PathJoin(dir, ingestDir), log: log,
		options: o.MakeWriterOptions(len(o.Levels)-1, db.TableFormat()),
	}
	if !o.ReadOnly {
		if err := in.fs.RemoveAll(in.dir); err != nil {
			event.IngestLeftovers.Report(log, "path", in.dir, "error", err)
		}
	}
	return in
}

// take ingests the filled ranges of b if they are large enough, and returns the changes that are left for the
// write-ahead log. If the tables can't be written, all changes are left.
func (in *ingester) take(b *storage.Batch) []storage.Op {
	filled, rest := b.Split(ingestBytesMin)
	if len(filled) == 0 {
		return b.Ops()
	}
	if err := in.ingest(filled); err != nil {
		event.IngestFailed.Report(in.log, "error", err)
		return b.Ops()
	}
	return rest
}

// ingest writes a table for each range, and adds all of them to the database in one durable step. All other
// batches wait for that step. If a memtable has keys or deletions in the ranges, the batches may also wait until that
// memtable is flushed.
func (in *ingester) ingest(filled [][]storage.Op) (err error) {
	if err := in.fs.MkdirAll(in.dir, 0o755); err != nil {
		return err
	}
	var paths []string
	defer func() {
		if err == nil {
			return // Pebble has removed them
		}
		for _, path := range paths {
			_ = in.fs.Remove(path) // or else the next Open removes it
		}
	}()
	for _, ops := range filled {
		path := in.fs.PathJoin(in.dir, fmt.Sprintf("%d.sst", in.tables.Add(1)))
		paths = append(paths, path)
		if err := in.writeTable(path, ops); err != nil {
			return err
		}
	}
	// The tables become durable without the write-ahead log, and must not overtake the batches in it.
	if err := in.db.LogData(nil, pebble.Sync); err != nil {
		return err
	}
	return in.db.Ingest(context.Background(), paths)
}

// writeTable writes ops, which are sorted by key and only set keys, to a new file and syncs it.
func (in *ingester) writeTable(path string, ops []storage.Op) error {
	f, err := in.fs.Create(path, vfs.WriteCategoryUnspecified)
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
