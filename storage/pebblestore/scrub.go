package pebblestore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// scrubFile is the name of the file that Scrubber.Save writes.
const scrubFile = "scrub.json"

// Scrubber checks the blocks of a store's tables and blob files. It opens their files itself,
// because Pebble's block cache would hide corruption on the disk.
type Scrubber struct {
	db      *pebble.DB
	gate    *gate.Gate
	blobs   *blobFS
	dir     string
	options *pebble.Options
	yields  *yieldPolicy
}

func newScrubber(s *Store, dir string, o *pebble.Options) *Scrubber {
	o = o.Clone()
	o.EnsureDefaults()
	return &Scrubber{db: s.db, gate: s.gate, blobs: s.blobs, dir: dir, options: o, yields: &s.tables.yields}
}

// Scrubber returns the store's scrubber.
func (s *Store) Scrubber() *Scrubber { return s.scrubber }

// TableFile is the file of a table, or a blob file. Later files have higher numbers.
type TableFile struct {
	Number uint64
	// Bytes is how much of the file is still in use.
	Bytes int64
	// parts is the whole table, or the virtual tables that are left of it after key ranges were
	// removed. A blob file has none.
	parts []pebble.SSTableInfo
}

// Files returns the files of all tables and the blob files, in the order of their numbers.
func (s *Scrubber) Files() ([]TableFile, error) {
	if !s.gate.Enter() {
		return nil, storage.ErrClosed
	}
	defer s.gate.Leave()
	levels, err := s.db.SSTables()
	if err != nil {
		return nil, readError("listing tables", err)
	}
	files := make(map[uint64]TableFile)
	for _, level := range levels {
		for _, t := range level {
			f := files[uint64(t.BackingSSTNum)]
			f.Number = uint64(t.BackingSSTNum)
			f.Bytes += int64(t.Size)
			f.parts = append(f.parts, t)
			files[f.Number] = f
		}
	}
	err = visitBlobFiles(s.db, func(f blobFile) { files[f.number] = TableFile{Number: f.number, Bytes: int64(f.size)} })
	if err != nil {
		return nil, readError("listing blob files", err)
	}
	return slices.SortedFunc(maps.Values(files), func(a, b TableFile) int {
		return cmp.Compare(a.Number, b.Number)
	}), nil
}

// Check reads f from disk and verifies its checksums. It calls pace() before each read, and stops
// if that returns an error.
//
// If the file is corrupt, is missing or has a bad sector, Check calls found(), and then treats the
// table as if a read had met corruption. That may end the process (see Options.Fatal). An error
// says that the file could not be checked.
func (s *Scrubber) Check(ctx context.Context, f TableFile, pace func(bytes int) error, found func()) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	if f.parts == nil {
		return s.checkBlob(blobName(f.Number), pace, found)
	}
	return s.checkTables(ctx, f.Number, f.parts, pace, found)
}

// checkTables is Check for the tables that share the file with the given number.
func (s *Scrubber) checkTables(
	ctx context.Context, number uint64, parts []pebble.SSTableInfo, pace func(int) error, found func(),
) error {
	path := s.options.FS.PathJoin(s.dir, fmt.Sprintf("%06d.sst", number))
	part, failure := s.read(ctx, path, parts, pace)
	if !isCorruption(failure) {
		return failure
	}
	levels, err := s.db.SSTables()
	if err != nil {
		return readError("listing tables", err)
	}
	isInOtherFile := func(t pebble.SSTableInfo) bool { return uint64(t.BackingSSTNum) != number }
	parts = slices.DeleteFunc(slices.Concat(levels...), isInOtherFile)
	if len(parts) == 0 {
		return nil // a compaction has replaced the table
	}
	isPart := func(t pebble.SSTableInfo) bool { return t.FileNum == part.FileNum }
	if !slices.ContainsFunc(parts, isPart) {
		// The table was split or replaced meanwhile. The remaining tables may still use the corrupt block.
		return s.checkTables(ctx, number, parts, pace, found)
	}
	found()
	s.options.EventListener.DataCorruption(corruption(path, keysOf(part), failure))
	return nil
}

func isCorruption(err error) bool {
	isCorrupt := pebble.IsCorruptionError(err) || errors.Is(err, storage.ErrCorrupt)
	return isCorrupt || errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.EIO)
}

// checkBlob is Check for a blob file.
func (s *Scrubber) checkBlob(name string, pace func(int) error, found func()) error {
	path := s.blobs.PathJoin(s.dir, name)
	failure := s.readBlob(path, pace)
	if !isCorruption(failure) {
		return failure
	}
	if inUse, err := findBlobFile(s.db, name); inUse == nil {
		return err
	}
	found()
	s.options.EventListener.DataCorruption(corruption(path, noKeys, failure))
	return nil
}

func (s *Scrubber) readBlob(path string, pace func(int) error) error {
	// Bypass blobFS, which would exit the process before the scrub has counted the corruption.
	file, err := s.blobs.tableFS.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	evictFromPageCache(file)
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return tablerepair.CheckBlob(pacedFile{file, pace, s.yields.yield}, info.Size(), blobNumber(s.blobs.PathBase(path)))
}

// read verifies the blocks of the sstable at path. On error, it also returns the first affected
// table in parts, which lists the (possibly virtual) tables that share the file.
func (s *Scrubber) read(
	ctx context.Context, path string, parts []pebble.SSTableInfo, pace func(int) error,
) (pebble.SSTableInfo, error) {
	file, err := s.options.FS.Open(path)
	if err != nil {
		return parts[0], err
	}
	evictFromPageCache(file)
	r, err := newTableReader(ctx, pacedFile{file, pace, s.yields.yield}, s.options.MakeReaderOptions())
	if err != nil {
		return parts[0], err
	}
	defer r.Close()
	// Other errors are met again below, if the first block is still in use.
	if err := identityOf(parts[0]).Check(r); errors.Is(err, tablerepair.ErrOtherTable) {
		return parts[0], err
	}
	if !parts[0].Virtual {
		return parts[0], r.ValidateBlockChecksums()
	}
	// Check only the blocks that the virtual tables use. A corrupt block in a removed key range does no
	// harm.
	for _, part := range parts {
		if err := readVirtual(ctx, r, part); err != nil {
			return part, err
		}
	}
	return parts[0], nil
}

// readVirtual reads the blocks that a virtual table uses.
func readVirtual(ctx context.Context, r *sstable.Reader, t pebble.SSTableInfo) error {
	deletions, err := r.NewRawRangeDelIter(ctx, sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil {
		return err
	}
	if deletions != nil {
		deletions.Close()
	}
	keys := keysOf(t)
	it, err := r.NewIter(sstable.NoTransforms, keys.Lower, keys.Upper, sstable.DebugHandlesBlobContext)
	if err != nil {
		return err
	}
	it.SeekPrefixGE(keys.Lower, keys.Lower, 0) // reads the Bloom filter
	if it.Error() == nil {
		kv := it.SeekGE(keys.Lower, 0)
		for kv != nil && !bytes.Equal(kv.K.UserKey, t.Largest.UserKey) {
			// The loop stops at the table's last key, because advancing further could read an unused block.
			kv = it.Next()
		}
	}
	return cmp.Or(it.Error(), it.Close())
}

func keysOf(t pebble.SSTableInfo) storage.Range {
	if t.Largest.IsExclusiveSentinel() {
		return storage.Range{Lower: t.Smallest.UserKey, Upper: t.Largest.UserKey}
	}
	return storage.Range{Lower: t.Smallest.UserKey, Upper: storage.Successor(t.Largest.UserKey)}
}

// pacedFile is a file whose reads are rate-limited by a callback.
type pacedFile struct {
	vfs.File
	pace  func(bytes int) error
	yield func()
}

func (f pacedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.yield()
	if err := f.pace(len(p)); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}

// Save stores the caller's record of its scrubs beside the tables. After a power failure, Load may
// return an earlier one.
func (s *Scrubber) Save(record []byte) error {
	path := s.options.FS.PathJoin(s.dir, scrubFile)
	return replaceFile(s.options.FS, path, path+".new", record)
}

// Load returns what Save has stored.
func (s *Scrubber) Load() ([]byte, error) {
	f, err := s.options.FS.Open(s.options.FS.PathJoin(s.dir, scrubFile))
	if err != nil {
		return nil, err
	}
	record, err := io.ReadAll(f)
	return record, errors.Join(err, f.Close())
}
