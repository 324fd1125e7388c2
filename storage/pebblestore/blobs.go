package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

const (
	// blobValueBytesMin is the minimum size of a value in a blob file. It exceeds the size of a
	// block, so each value has a block of its own. The repair of blob files relies on that.
	blobValueBytesMin = blockBytes + 1
	// blobDepthMax is how many overlapping blob files a table may refer to. Beyond that, a
	// compaction copies the values to new files. That bounds the number of files and the size of
	// the manifest. See also blobRewriteController.depthAllowed.
	blobDepthMax = 500
	// flushedTableBytes is the target size of a flushed sstable together with its blob file. Pebble's
	// default of 2 MiB would create more files than it can rewrite, because each rewrite waits for syncs.
	flushedTableBytes = 16 << 20
	// baseTableBytes is Pebble's default for the base level's table size and for FlushSplitBytes. It is
	// set explicitly, because Pebble would otherwise scale both with flushedTableBytes.
	baseTableBytes = 4 << 20
)

// blobKeyRange is the range of keys whose values may go into blob files. It is the last keyspace,
// which holds the objects' large values.
var blobKeyRange = storage.Range{Lower: storage.ValuesRange(0).Lower[:1], Upper: storage.AllRange().Upper}

func isBlob(name string) bool { return strings.HasSuffix(name, ".blob") }

func blobName(number uint64) string { return fmt.Sprintf("%06d.blob", number) }

// blobNumber is the inverse of blobName.
func blobNumber(name string) uint64 {
	number, _ := strconv.ParseUint(strings.TrimSuffix(name, ".blob"), 10, 64) // Pebble makes no other names
	return number
}

func refersToBlobs(t pebble.SSTableInfo) bool { return len(t.GetBlobReferenceFiles()) > 0 }

// setValueSeparation makes Pebble keep large values in blob files if isEnabled is true.
func setValueSeparation(o *pebble.Options, isEnabled bool, r *blobRewriteController) {
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		return pebble.ValueSeparationPolicy{
			Enabled:               isEnabled,
			MinimumSize:           blobValueBytesMin,
			MaxBlobReferenceDepth: r.depthAllowed(),
			// Let Pebble rewrite blob files of any age. A minimum of 0 would exclude some, because
			// file ages are negative after the clock is set back.
			RewriteMinimumAge:  -math.MaxInt64,
			TargetGarbageRatio: r.garbageAllowed(),
		}
	}
	inTables := pebble.SpanPolicy{ValueStoragePolicy: pebble.ValueStorageLowReadLatency}
	o.Experimental.SpanPolicyFunc = pebble.MakeStaticSpanPolicyFunc(bytes.Compare,
		pebble.KeyRange{End: blobKeyRange.Lower}, inTables)
	o.TargetFileSizes[0] = flushedTableBytes
	o.TargetFileSizes[1] = baseTableBytes
	o.FlushSplitBytes = baseTableBytes
	o.EventListener.BlobFileRewriteBegin = r.begin
	o.EventListener.BlobFileRewriteEnd = r.end
	scheduler := o.Experimental.CompactionScheduler.(*compactionScheduler)
	scheduler.afterEach = r.measureGarbage
	scheduler.extra = r.extraCompactions
}

// blobFile is a blob file that is in use. Tables refer to its id. A rewrite keeps the id, and makes
// a file with a new number.
type blobFile struct{ id, number, size uint64 }

// visitBlobFiles calls visit for each blob file in use. Pebble removes none of them meanwhile.
func visitBlobFiles(db *pebble.DB, visit func(blobFile)) error {
	version, pin, err := pinVersion(db, db.DebugCurrentVersion)
	if err != nil {
		return err
	}
	for f := range version.BlobFiles.All() {
		visit(blobFile{id: uint64(f.FileID), number: uint64(f.Physical.FileNum), size: f.Physical.Size})
	}
	return pin.Close()
}

// findBlobFile returns the blob file with the given name, or nil if it is not in use.
func findBlobFile(db *pebble.DB, name string) (found *blobFile, err error) {
	err = visitBlobFiles(db, func(f blobFile) {
		if blobName(f.number) == name {
			found = &f
		}
	})
	return found, err
}

// compactTables compacts each sstable that satisfies the predicate, until none is left. Nothing
// else may write to db meanwhile.
func compactTables(db *pebble.DB, matches func(pebble.SSTableInfo) bool, compact func(storage.Range) error) error {
	for {
		levels, err := db.SSTables()
		if err != nil {
			return err
		}
		tables := slices.Concat(levels...)
		i := slices.IndexFunc(tables, matches)
		if i < 0 {
			return nil
		}
		// Pebble rewrites a table only if other data overlaps it, so write one of the table's keys again.
		key := tables[i].Smallest.UserKey
		if err := writeAgain(db, key); err != nil {
			return err
		}
		if err := compact(storage.Range{Lower: key, Upper: storage.Successor(key)}); err != nil {
			return err
		}
	}
}

// writeAgain writes a key without changing it.
func writeAgain(db *pebble.DB, key []byte) error {
	it, err := db.NewIter(nil)
	if err != nil {
		return err
	}
	var value []byte
	exists := it.SeekPrefixGE(key)
	if exists {
		value, err = it.ValueAndErr()
		value = bytes.Clone(value)
	}
	if err := errors.Join(err, it.Close()); err != nil {
		return err
	}
	if exists {
		return db.Set(key, value, pebble.Sync)
	}
	return db.Delete(key, pebble.Sync)
}
