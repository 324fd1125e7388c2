package pebblestore

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// pinVersion returns Pebble's "version", its snapshot of the LSM tree's files. A version may be read
// only until the pin is closed, and Pebble removes none of its files meanwhile. The argument current
// is db.DebugCurrentVersion, whose result has a type that can't be named here.
func pinVersion[V comparable](db *pebble.DB, current func() V) (version V, pin io.Closer, _ error) {
	for {
		version = current()
		it, err := db.NewIter(nil)
		if err != nil || version == current() {
			return version, it, err
		}
		if err := it.Close(); err != nil {
			return version, nil, err
		}
	}
}

// fileSet describes the files that the store uses at one moment.
type fileSet struct {
	// tables is in the order of the first keys.
	tables []tableInfo
	// blobBytes has the size of each blob file, by its number.
	blobBytes  map[uint64]uint64
	totalBytes uint64
}

type tableInfo struct {
	pebble.TableInfo
	keys       storage.Range
	fileNumber uint64
	// position is the table's index within its level.
	position                               int
	isInLastLevel, isVirtual, hasRangeKeys bool
}

func (s *Store) currentFiles() (fileSet, error) {
	version, pin, err := pinVersion(s.db, s.db.DebugCurrentVersion)
	if err != nil {
		return fileSet{}, err
	}
	files := fileSet{blobBytes: make(map[uint64]uint64)}
	for level, tables := range version.Levels {
		for position, m := range slices.Collect(tables.All()) {
			files.totalBytes += m.Size
			files.tables = append(files.tables, tableInfo{
				TableInfo:     m.TableInfo(),
				keys:          keysOf(pebble.SSTableInfo{TableInfo: m.TableInfo()}),
				fileNumber:    uint64(m.TableBacking.DiskFileNum),
				position:      position,
				isInLastLevel: level == Levels-1,
				isVirtual:     m.Virtual,
				hasRangeKeys:  m.HasRangeKeys,
			})
		}
	}
	slices.SortStableFunc(files.tables, func(a, b tableInfo) int { return bytes.Compare(a.keys.Lower, b.keys.Lower) })
	for f := range version.BlobFiles.All() {
		files.totalBytes += f.Physical.Size
		files.blobBytes[uint64(f.Physical.FileNum)] = f.Physical.Size
	}
	return files, pin.Close()
}

func (f fileSet) names() map[string]bool {
	names := make(map[string]bool)
	for _, t := range f.tables {
		names[fmt.Sprintf("%06d.sst", t.fileNumber)] = true
	}
	for number := range f.blobBytes {
		names[blobName(number)] = true
	}
	return names
}

// shareBelow returns the share of all bytes that is in tables which end before key.
func (f fileSet) shareBelow(key []byte) float64 {
	var sum uint64
	for _, t := range f.tables {
		if bytes.Compare(t.keys.Upper, key) <= 0 {
			sum += t.Size
		}
	}
	return float64(sum) / float64(max(f.totalBytes, 1))
}

// shareWithout returns the share of all bytes that is not in the given blob files.
func (f fileSet) shareWithout(blobs []uint64) float64 {
	var sum uint64
	for _, number := range blobs {
		sum += f.blobBytes[number]
	}
	return 1 - float64(sum)/float64(max(f.totalBytes, 1))
}

// blobsWithGarbage returns the numbers of the blob files that have values to which no table refers.
func (s *Store) blobsWithGarbage() (numbers []uint64, _ error) {
	version, pin, err := pinVersion(s.db, s.db.DebugCurrentVersion)
	if err != nil {
		return nil, err
	}
	usedBytes := make(map[uint64]uint64)
	for _, tables := range version.Levels {
		for t := range tables.All() {
			for _, reference := range t.BlobReferences {
				usedBytes[uint64(reference.FileID)] += reference.ValueSize
			}
		}
	}
	for f := range version.BlobFiles.All() {
		if usedBytes[uint64(f.FileID)] < f.Physical.ValueSize {
			numbers = append(numbers, uint64(f.Physical.FileNum))
		}
	}
	return numbers, pin.Close()
}
