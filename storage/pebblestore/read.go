package pebblestore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// Get implements storage.Reader.
func (s *Store) Get(key []byte) ([]byte, error) {
	if !s.gate.Enter() {
		return nil, storage.ErrClosed
	}
	defer s.gate.Leave()
	return get(s.db, key)
}

// Scan implements storage.Reader.
func (s *Store) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	return scan(s.db, forwards, lower, upper, yield)
}

// ScanReverse implements storage.ReverseScanner.
func (s *Store) ScanReverse(lower, upper []byte, yield func(key, value []byte) bool) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	return scan(s.db, backwards, lower, upper, yield)
}

// get uses an iterator, because Pebble's Get ignores the Bloom filters of the last level, which holds most of the data.
// Every write of a new key would then read a block from the disk.
func get(r pebble.Reader, key []byte) ([]byte, error) {
	it, err := r.NewIter(&pebble.IterOptions{UseL6Filters: true})
	if err != nil {
		return nil, readError("get", err)
	}
	var out []byte
	// With Pebble's default comparer, the prefix of a key is the whole key.
	found := it.SeekPrefixGE(key)
	if found {
		var value []byte
		value, err = it.ValueAndErr()
		out = append(make([]byte, 0, len(value)), value...)
	}
	// Close also returns the error of the seek, if there was one.
	if err := cmp.Or(err, it.Close()); err != nil {
		return nil, readError("get", err)
	}
	if !found {
		return nil, storage.ErrNotFound
	}
	return out, nil
}

// direction is how a scan moves its iterator.
type direction struct{ first, next func(*pebble.Iterator) bool }

var (
	forwards  = direction{(*pebble.Iterator).First, (*pebble.Iterator).Next}
	backwards = direction{(*pebble.Iterator).Last, (*pebble.Iterator).Prev}
)

func scan(r pebble.Reader, d direction, lower, upper []byte, yield func(key, value []byte) bool) error {
	if bytes.Compare(lower, upper) >= 0 {
		return nil
	}
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return readError("scan", err)
	}
	for ok := d.first(it); ok; ok = d.next(it) {
		value, err := it.ValueAndErr()
		if err != nil {
			return readError("scan", errors.Join(err, it.Close()))
		}
		if !yield(it.Key(), value) {
			break
		}
	}
	// Close also returns the error that ended the loop, if there was one.
	if err := it.Close(); err != nil {
		return readError("scan", err)
	}
	return nil
}

// readError wraps an error of Pebble. If the data is corrupt, it adds storage.ErrCorrupt. The result is never
// storage.ErrNotFound.
func readError(op string, err error) error {
	if pebble.IsCorruptionError(err) {
		return fmt.Errorf("storage: %s: %w: %w", op, storage.ErrCorrupt, err)
	}
	return fmt.Errorf("storage: %s: %w", op, err)
}
