// Package ingestion leaves a stopped member's data directory as a kill during an ingestion would.
//
// A real kill would rarely meet the moment between an ingestion's tables and the rest of its batch. So
// this package runs such a batch itself. Its table has only filler. The rest of the batch has all the
// member's objects, which an earlier batch has deleted. Acknowledged writes then depend on the redo
// record: the member has to replay it, or to notice that it is lost.
package ingestion

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Interrupt leaves a redo record in the write-ahead log of a member's store, or in a table if isFlushed is true.
func Interrupt(ctx context.Context, dataDir string, partitions uint32, isFlushed bool) error {
	path := filepath.Join(dataDir, datadir.StoreDir)
	disk := &interruptedFS{MemFS: vfs.NewCrashableMem()}
	if _, err := vfs.Clone(vfs.Default, disk, path, datadir.StoreDir); err != nil {
		return err
	}
	o := pebblestore.DefaultOptions()
	o.FS = disk
	o.Logger = slog.New(slog.DiscardHandler)
	store, err := pebblestore.Open(datadir.StoreDir, o)
	if err != nil {
		return err
	}
	var flushErr error
	disk.beforeKill = func() {
		if isFlushed {
			flushErr = store.EmptyLogs(ctx)
		}
	}
	err = rewriteObjects(store, partitions)
	if err := errors.Join(err, flushErr, store.Close()); err != nil {
		return err
	}
	if disk.killed == nil {
		return errors.New("the store has ingested nothing")
	}
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	if _, err := vfs.Clone(disk.killed, vfs.Default, datadir.StoreDir, path); err != nil {
		return err
	}
	dir, err := datadir.Open(dataDir, "")
	if err != nil {
		return err
	}
	return errors.Join(dir.SetRedoMark(true), dir.Close())
}

// rewriteObjects deletes the records of all objects, and writes them again in a batch that ingests a table.
func rewriteObjects(store *pebblestore.Store, partitions uint32) error {
	var deleting, rewriting storage.Batch
	lower, _ := storage.DataRange(0)
	_, upper := storage.DataRange(partitions - 1)
	err := store.Scan(lower, upper, func(key, record []byte) bool {
		deleting.Delete(key)
		rewriting.Set(key, record)
		return true
	})
	if err != nil {
		return err
	}
	filler := storage.AppendMetaKey(nil, "filler")
	rewriting.Fill(storage.Range{Lower: filler, Upper: storage.Successor(filler)})
	rewriting.Set(filler, bytes.Repeat([]byte{1}, 1<<20))
	for _, b := range []*storage.Batch{&deleting, &rewriting} {
		commit, err := store.Apply(b)
		if err != nil {
			return err
		}
		if err := commit.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// interruptedFS keeps a copy of itself from the moment after an ingestion's tables were added.
type interruptedFS struct {
	*vfs.MemFS
	beforeKill func()
	killed     *vfs.MemFS
}

// Remove recognises that moment: the store cleans up a table that Pebble has already taken.
func (fs *interruptedFS) Remove(name string) error {
	err := fs.MemFS.Remove(name)
	if errors.Is(err, os.ErrNotExist) && filepath.Base(filepath.Dir(name)) == "ingest" {
		fs.beforeKill()
		fs.killed = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))})
	}
	return err
}
