package damage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Block is a kind of block in a table or a blob file of the store.
type Block string

// The kinds of block.
const (
	DataBlock  Block = "data block"
	ValueBlock Block = "block with a large value"
	IndexBlock Block = "index block"
	EntryBlock Block = "block of the member-wide indexes"
)

// Table changes one byte in a file, and reports whether there was a block of the given kind. It
// then reads the store, so that the member finds the corruption already recorded when it starts,
// and need not exit.
func Table(dataDir string, kind Block, rng *rand.Rand) (bool, error) {
	dir := filepath.Join(dataDir, "store")
	var checksums [][]byte // of records; compression leaves them as they are
	if err := scan(dir, func(key, value []byte) {
		_, notValue := storage.ParseValueKey(key)
		isWanted := notValue == nil
		switch kind {
		case DataBlock, IndexBlock:
			isWanted = storage.IsDataKey(key)
		case EntryBlock:
			isWanted = storage.IsMemberIndexKey(key) && len(value) > 0
		}
		if isWanted {
			checksums = append(checksums, bytes.Clone(value[len(value)-4:]))
		}
	}); err != nil || len(checksums) == 0 {
		return false, err
	}
	checksum := checksums[rng.IntN(len(checksums))]
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	if kind == ValueBlock {
		blobs, _ := filepath.Glob(filepath.Join(dir, "*.blob")) // the pattern is as valid as the one before
		tables = append(blobs, tables...)                       // values that a move has brought are in tables
	}
	for _, path := range tables {
		table, err := os.ReadFile(path)
		if err != nil {
			return false, err
		}
		at := bytes.Index(table, checksum)
		if at < 0 {
			continue
		}
		if kind == IndexBlock {
			at = indexOffset(table)
		}
		table[at] ^= 1 << rng.IntN(8)
		if err := os.WriteFile(path, table, 0o600); err != nil {
			return false, err
		}
		if err := scan(dir, func(_, _ []byte) {}); !errors.Is(err, storage.ErrCorrupt) {
			return false, err
		}
		return true, nil
	}
	return false, err
}

// indexOffset returns the third number in a table's footer.
func indexOffset(table []byte) int {
	const numbersFromEnd = 60
	numbers := bytes.NewReader(table[len(table)-numbersFromEnd:])
	var offset uint64
	for range 3 {
		offset, _ = binary.ReadUvarint(numbers)
	}
	return int(offset)
}

// LacksRecords reports for each partition whether the corrupt blocks of a store may have cost it
// more than large values. It looks at a copy, so the member still has to repair its store.
func LacksRecords(dataDir string, partitions int) ([]bool, error) {
	dir := filepath.Join(dataDir, "store.copy")
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(dataDir, "store"))); err != nil {
		return nil, err
	}
	store, err := openDamaged(dir)
	if err != nil {
		return nil, err
	}
	lacks := make([]bool, partitions)
	for p := range uint32(partitions) {
		ranges := append(storage.PartitionRanges(p), storage.JournalsRange())
		lacks[p] = slices.ContainsFunc(ranges, func(r storage.Range) bool {
			return r.Overlaps(store.Damaged()) && !storage.ValuesRange(p).Contains(r.Lower)
		})
	}
	return lacks, store.Close()
}

func openDamaged(dir string) (*pebblestore.Store, error) {
	o := pebblestore.DefaultOptions()
	o.Fatal = func(string) {}
	o.Logger = slog.New(slog.DiscardHandler)
	return pebblestore.Open(dir, o)
}

// scan reads all of a store. Opening it turns its write-ahead log into a table.
func scan(dir string, yield func(key, value []byte)) error {
	store, err := openDamaged(dir)
	if err != nil {
		return err
	}
	all := storage.AllRange()
	err = store.Scan(all.Lower, all.Upper, func(key, value []byte) bool {
		yield(key, value)
		return true
	})
	return errors.Join(err, store.Close())
}
