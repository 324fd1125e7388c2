package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/storage"
)

const blobValueBytes = 5000

// blobStore is a store with value separation, and a model of its contents. It needs a synctest bubble.
type blobStore struct {
	*Store
	t       *testing.T
	options Options
	random  *rand.ChaCha8
	want    map[int][]byte // nil for deleted keys
	fatals  atomic.Int64
}

func newBlobStore(t *testing.T, fs vfs.FS) *blobStore {
	s := &blobStore{t: t, options: testOptions(t, fs), random: rand.NewChaCha8([32]byte{}), want: make(map[int][]byte)}
	s.options.MemtableBytes = 8 << 20
	s.options.Fatal = func(string) { s.fatals.Add(1) }
	s.reopen()
	t.Cleanup(func() { s.must(s.Close()) })
	return s
}

func (s *blobStore) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

// reopen opens the store again and again while that finds more damage, as systemd would.
func (s *blobStore) reopen() {
	s.t.Helper()
	if s.Store != nil {
		s.must(s.Close())
	}
	for {
		before := s.fatals.Load()
		opened, err := Open(testDir, s.options)
		if err == nil || s.fatals.Load() == before {
			s.must(err)
			s.Store = opened
			synctest.Wait()
			return
		}
	}
}

// blobKey returns a long key, so that few keys fill a block of a table.
func blobKey(i int) []byte { return fmt.Appendf(nil, "v%04d%0300d", i, 0) }

// write gives new values to every step-th key in [from, to). If size is 0, it deletes the keys.
func (s *blobStore) write(from, to, step, size int) {
	var b storage.Batch
	for i := from; i < to; i += step {
		if size == 0 {
			s.want[i] = nil
			b.Delete(blobKey(i))
			continue
		}
		s.want[i] = make([]byte, size)
		s.random.Read(s.want[i][:size-i%3/2*size/4]) // a third of the values are compressed
		b.Set(blobKey(i), s.want[i])
	}
	commit, err := s.Apply(&b)
	s.must(err)
	s.must(commit.Wait())
}

func (s *blobStore) flush() {
	s.must(s.db.Flush())
	synctest.Wait()
}

func (s *blobStore) purge() {
	s.t.Helper()
	s.must(s.Purge(s.t.Context(), PurgeState{}, 0, unpaced))
	synctest.Wait()
}

func (s *blobStore) blobBytes() int { return bytesOf(s.t, s.options.FS, ".blob") }

// check fails unless each key has its value, or is missing and in a lost range. It returns how many are missing.
func (s *blobStore) check() (lost int) {
	s.t.Helper()
	for i, want := range s.want {
		got, err := s.Get(blobKey(i))
		isMissing := errors.Is(err, storage.ErrNotFound)
		switch {
		case isMissing && want == nil, err == nil && bytes.Equal(got, want):
		case isMissing && slices.ContainsFunc(s.Damaged(), func(r storage.Range) bool { return r.Contains(blobKey(i)) }):
			lost++
		default:
			s.t.Fatalf("key %d is wrong: %d bytes, %v", i, len(got), err)
		}
	}
	return lost
}

func TestBlobFilesAreCountedAndFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, live = 200, 200 * blobValueBytes * 11 / 12
		s := newBlobStore(t, vfs.NewMem())
		mustPut(t, s.Store, "d", strings.Repeat("a record stays in its table", 1000))
		s.flush()
		if s.blobBytes() > 0 {
			t.Error("another keyspace has a blob file")
		}
		s.write(0, keys, 1, blobValueBytes)
		s.purge()
		if m := s.Metrics(); m.FlushedBytes < live || m.CompactedBytes > live/10 {
			t.Errorf("%d bytes were flushed, and %d compacted", m.FlushedBytes, m.CompactedBytes)
		}
		for round := range 30 {
			s.write(round%7, keys, 7+round%5, blobValueBytes)
			s.flush()
		}
		if size := s.blobBytes(); size < live || size > live*3/2 {
			t.Errorf("blob files take %d bytes for %d", size, live)
		}
		s.reopen()
		estimate, err := s.EstimateBytes(blobKey(0), blobKey(keys))
		if m, size := s.Metrics(), uint64(s.blobBytes()); m.DataBytes < size || m.DiskBytes < size || estimate < live || err != nil {
			t.Errorf("blob files take %d bytes; the estimate is %d (%v), and the metrics are %+v", size, estimate, err, m)
		}
		s.write(0, keys, 10, 0)
		s.purge()
		if size := s.blobBytes(); size > live*95/100 {
			t.Errorf("after a tenth was deleted, blob files take %d bytes of %d", size, live)
		}
		s.must(s.Checkpoint("copy"), s.Close(), s.options.FS.RemoveAll(testDir), s.options.FS.Rename("copy", testDir))
		s.reopen()
		if lost := s.check(); lost > 0 {
			t.Errorf("the checkpoint lacks %d values", lost)
		}
	})
}

// Wherever the writing of a blob file fails, the flush is repeated, and leaves no file behind.
func TestFailedWriteOfBlobFile(t *testing.T) {
	for failing := range int64(6) {
		synctest.Test(t, func(t *testing.T) {
			var operations atomic.Int64
			disk := vfs.NewCrashableMem()
			s := newBlobStore(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if isBlob(op.Path) && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && operations.Add(1) == failing+1 {
					return syscall.ENOSPC
				}
				return nil
			})))
			s.write(0, 130, 1, blobValueBytes)
			s.flush()
			if size := s.blobBytes(); size > 130*blobValueBytes {
				t.Errorf("blob files take %d bytes", size)
			}
			s.options.FS = disk.CrashClone(vfs.CrashCloneCfg{})
			s.reopen()
			s.check()
		})
	}
}

func TestBlobRewritesLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reserve = 2 << 20
		disk := newSmallDisk(t, 1<<30)
		s := newBlobStore(t, disk)
		s.options.ReserveBytes = func() int64 { return reserve }
		s.write(0, 40, 1, 100<<10)
		s.reopen()
		before := s.blobBytes()
		disk.setSize(disk.used() + reserve + 3<<20)
		s.write(0, 40, 10, 0)
		err := s.Reclaim(t.Context(), blobKeyRange.Lower, blobKeyRange.Upper)
		time.Sleep(time.Minute)
		if !errors.Is(err, syscall.ENOSPC) || s.blobBytes() != before {
			t.Errorf("without room: %v, and %d bytes of %d", err, s.blobBytes(), before)
		}
		s.write(5, 40, 1, 0)
		s.must(s.Reclaim(t.Context(), blobKeyRange.Lower, blobKeyRange.Upper))
		synctest.Wait()
		if s.check() > 0 || s.blobBytes() > before/8 {
			t.Errorf("%d bytes of %d are left", s.blobBytes(), before)
		}
	})
}

// prefetchFS counts the prefetches in blob files.
type prefetchFS struct {
	vfs.FS
	count atomic.Int64
}

type prefetchFile struct {
	vfs.File
	count *atomic.Int64
}

func (fs *prefetchFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, options...)
	if err != nil || !isBlob(name) {
		return f, err
	}
	return prefetchFile{f, &fs.count}, nil
}

func (f prefetchFile) Prefetch(_, _ int64) error {
	f.count.Add(1)
	return nil
}

func TestScanReadsAheadInEachBlobFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 8
		fs := &prefetchFS{FS: vfs.NewMem()}
		s := newBlobStore(t, fs)
		for i := range files {
			s.write(i, 10*files, files, blobValueBytes)
			s.flush()
		}
		s.options.CacheBytes = 64 << 20
		s.reopen()
		s.must(s.Scan(blobKeyRange.Lower, blobKeyRange.Upper, func(_, _ []byte) bool { return true }))
		if fs.count.Load() != files {
			t.Errorf("%d prefetches in %d files", fs.count.Load(), files)
		}
	})
}

func TestReadsFetchOnlyTheirValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		s := newBlobStore(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if isBlob(op.Path) && op.Kind == errorfs.OpFileReadAt {
				reads.Add(1)
			}
			return nil
		})))
		s.write(0, 10, 1, blobValueBytes)
		s.options.CacheBytes = 64 << 20
		s.reopen()
		all := func(_, _ []byte) bool { return true }
		s.must(s.Scan([]byte("d"), blobKey(0), all), s.Scan(storage.Successor(blobKey(3)), blobKey(4), all))
		if reads.Load() > 0 {
			t.Errorf("empty ranges cost %d reads", reads.Load())
		}
		s.check()
		if reads.Load() != 2+10 {
			t.Errorf("the footer, the index and 10 values cost %d reads", reads.Load())
		}
	})
}
