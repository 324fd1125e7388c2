package pebblestore_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// TestMissingKeysReadNoBlocks looks for missing keys between those of the last level, which is larger than the cache.
func TestMissingKeysReadNoBlocks(t *testing.T) {
	const keys = 20_000
	o := pebblestore.DefaultOptions()
	o.CacheBytes, o.MemtableBytes = 8<<20, 1<<20
	s, err := pebblestore.Open(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 { // the second write has to be merged with the first, in the last level
		b := new(storage.Batch)
		for i := range keys {
			b.Set(fmt.Appendf(nil, "%06d", i), make([]byte, 1000))
		}
		if _, err := s.Apply(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Reclaim(t.Context(), []byte("0"), []byte("1")); err != nil {
		t.Fatal(err)
	}
	before := s.Usage().CacheMisses
	for i := range keys {
		if _, err := s.Get(fmt.Appendf(nil, "%06d+", i)); !errors.Is(err, storage.ErrNotFound) {
			t.Fatal(err)
		}
	}
	if read := s.Usage().CacheMisses - before; read > keys/20 {
		t.Errorf("%d blocks were read for %d missing keys", read, keys)
	}
}
