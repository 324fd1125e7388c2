package pebblestore

import (
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

func TestBackgroundWorkYields(t *testing.T) {
	var s *Store
	var yields atomic.Int64
	var fillsMemtable atomic.Bool
	o := testOptions(t, vfs.NewMem())
	o.MemtableBytes = 16 * tableKeys * tableValueBytes
	o.Yield = func() {
		yields.Add(1)
		if fillsMemtable.Swap(false) {
			_, _ = s.db.AsyncFlush()
		}
	}
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	wantYields := func(what string, err error) {
		t.Helper()
		if n := yields.Swap(0); err != nil || n < 2 {
			t.Errorf("%s has yielded %d times: %v", what, n, err)
		}
	}

	putAll(t, s)
	fillsMemtable.Store(true)
	if err := s.db.Flush(); err != nil || yields.Swap(0) != 1 {
		t.Errorf("a flush has kept yielding while the next memtable waited: %v", err)
	}
	putAll(t, s)
	wantYields("a flush", s.db.Flush())
	s.Stage([]storage.Op{{Key: []byte("k"), Value: make([]byte, ingestBytesMin)}})
	wantYields("staging", nil)
}
