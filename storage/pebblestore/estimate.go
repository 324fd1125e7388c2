package pebblestore

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// EstimateBytes returns about how much space the keys in [lower, upper) take in the store's files,
// after compression. It reads only the tables' indexes. Writes count once their memtable is
// flushed, and deleted data counts until it is compacted.
func (s *Store) EstimateBytes(lower, upper []byte) (int64, error) {
	if !s.gate.Enter() {
		return 0, storage.ErrClosed
	}
	defer s.gate.Leave()
	if bytes.Compare(lower, upper) >= 0 {
		return 0, nil
	}
	n, err := s.db.EstimateDiskUsage(lower, upper)
	if err != nil {
		return 0, readError("estimate", err)
	}
	return int64(n), nil
}

// These bound what MeasureBytes reads of a range, so that it evicts little from the cache. A handful of
// records is enough, but one block of the large values' keys stands for megabytes.
const (
	measuredBytesMax        = 1 << 10
	measuredBlobKeyBytesMax = 4 * blockBytes
)

// MeasureBytes is like EstimateBytes, but adds up the keys and values of a small range. An estimate
// counts whole blocks, with their share of the blob files, so it can be megabytes for an empty range.
func (s *Store) MeasureBytes(lower, upper []byte) (int64, error) {
	if !s.gate.Enter() {
		return 0, storage.ErrClosed
	}
	defer s.gate.Leave()
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return 0, readError("measure", err)
	}
	readMax := measuredBytesMax
	if blobKeyRange.Contains(lower) {
		readMax = measuredBlobKeyBytesMax
	}
	var sum int64
	read := 0
	for ok := it.First(); ok && read < readMax; ok = it.Next() {
		value := it.LazyValue() // reads no blob file
		sum += int64(len(it.Key()) + value.Len())
		read += len(it.Key()) + len(value.ValueOrHandle)
	}
	if err := it.Close(); err != nil {
		return 0, readError("measure", err)
	}
	if read < readMax {
		return sum, nil
	}
	estimate, err := s.EstimateBytes(lower, upper)
	return max(sum, estimate), err
}
