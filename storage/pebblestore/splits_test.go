package pebblestore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/enginetest"
)

// openSpanned returns a store whose last level has a table from d0 to d9, and one from v0 to v9 that refers to a blob file.
func openSpanned(t *testing.T, disk vfs.FS) *Store {
	o := testOptions(t, disk)
	o.MemtableBytes = 1 << 20
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	for _, key := range []string{"d0", "d9", "v0", "v9"} {
		mustPut(t, s, key, string(make([]byte, blobValueBytesMin)))
	}
	if err := s.compact(t.Context(), storage.AllRange()); err != nil {
		t.Fatal(err)
	}
	return s
}

// ingestKey ingests a table with one key.
func ingestKey(t *testing.T, s *Store, key string) {
	b := new(storage.Batch)
	b.Fill(enginetest.Between(key, key+"\x00"))
	b.Set([]byte(key), make([]byte, ingestBytesMin))
	mustApply(t, s, b)
}

// lastLevel lists the bounds of the last level's tables in a keyspace.
func lastLevel(t *testing.T, s *Store, keyspace byte) string {
	levels, err := s.db.SSTables()
	if err != nil {
		t.Fatal(err)
	}
	var bounds []string
	for _, table := range levels[Levels-1] {
		if table.Smallest.UserKey[0] == keyspace {
			bounds = append(bounds, fmt.Sprintf("%s-%s", table.Smallest.UserKey, table.Largest.UserKey))
		}
	}
	return fmt.Sprint(bounds)
}

func TestAnIngestedTableSplitsOneThatSpansIt(t *testing.T) {
	disk := vfs.NewCrashableMem()
	s := openSpanned(t, disk)
	ingestKey(t, s, "d5")
	if got := lastLevel(t, s, 'd'); got != "[d0-d0 d5-d5 d9-d9]" {
		t.Errorf("the last level has %s", got)
	}

	crashed := openOn(t, disk.CrashClone(vfs.CrashCloneCfg{}))
	defer crashed.Close()
	if got := has(crashed, "d0", "d4", "d5", "d9"); fmt.Sprint(got) != "[d0 d5 d9]" {
		t.Errorf("after a crash, the store has %s", got)
	}
}

// A move ingests objects and their large values together.
func TestTheSecondTableOfAnIngestionSplitsNoneWithBlobFiles(t *testing.T) {
	s := openSpanned(t, vfs.NewMem())
	b := new(storage.Batch)
	b.Fill(enginetest.Between("d5", "d6"), enginetest.Between("v5", "v6"))
	b.Set([]byte("d5"), make([]byte, ingestBytesMin))
	b.Set([]byte("v5"), make([]byte, ingestBytesMin))
	mustApply(t, s, b)
	if s.Metrics().Ingests != 1 {
		t.Fatal("nothing was ingested")
	}
	if got := lastLevel(t, s, 'v'); got != "[v0-v9]" {
		t.Errorf("the last level has %s", got)
	}
}

func TestATableWithBlobFilesIsNotSplit(t *testing.T) {
	for _, waitsForFlush := range []bool{false, true} {
		s := openSpanned(t, vfs.NewMem())
		if waitsForFlush {
			mustPut(t, s, "v5", "in the memtable")
		}
		ingestKey(t, s, "v5")
		if err := s.flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		levels, err := s.db.SSTables()
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool { return t.Virtual }) {
			t.Errorf("a table was split: %s", lastLevel(t, s, 'v'))
		}
		ingestKey(t, s, "d5")
		if got := lastLevel(t, s, 'd'); got != "[d0-d0 d5-d5 d9-d9]" {
			t.Errorf("later ingestions split no table: the last level has %s", got)
		}
	}
}

// Pebble asks the policy before and after an ingestion waits for the manifest. Meanwhile, a flush may
// place the last table of large values.
func TestAnIngestionMayWaitForTheFlushOfLargeValues(t *testing.T) {
	for round := range 48 { // the order of flushes and compactions varies
		syncsBefore := round % 4
		synctest.Test(t, func(t *testing.T) {
			var holdsSyncs atomic.Bool
			release := make(chan struct{}, syncsBefore)
			s := openSpanned(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if holdsSyncs.Load() && op.Kind == errorfs.OpFileSync && strings.Contains(op.Path, "MANIFEST") {
					<-release
				}
				return nil
			})))
			synctest.Wait()
			holdsSyncs.Store(true)
			for range syncsBefore {
				release <- struct{}{}
			}
			mustPut(t, s, "v5", "in the memtable")
			var ingestions sync.WaitGroup
			ingestions.Go(func() { ingestKey(t, s, "v5") })
			synctest.Wait()
			ingestions.Go(func() { ingestKey(t, s, "d5") })
			synctest.Wait()
			close(release)
			ingestions.Wait()
			if got := has(s, "d0", "d5", "d9", "v5"); len(got) != 4 {
				t.Errorf("the store has only %s", got)
			}
		})
	}
}

// Each read of the spanning table fails in turn. No cache hides one.
func TestAFailedReadDuringASplitLosesNoKey(t *testing.T) {
	for _, waitsForFlush := range []bool{false, true} {
		for failing := int64(1); ; failing++ {
			if !splitWithFailedRead(t, failing, waitsForFlush) {
				break
			}
		}
	}
}

// splitWithFailedRead reports whether the ingestion has got as far as the failing read.
func splitWithFailedRead(t *testing.T, failing int64, waitsForFlush bool) (hasFailed bool) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewCrashableMem()
		var spanning atomic.Pointer[string]
		var reads atomic.Int64
		o := testOptions(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			name := spanning.Load()
			if name != nil && op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, *name) && reads.Add(1) == failing {
				return syscall.ETIMEDOUT
			}
			return nil
		})))
		o.MemtableBytes = 1 << 20
		o.CacheBytes = 1
		var atExit atomic.Pointer[vfs.MemFS]
		o.Fatal = func(string) { atExit.CompareAndSwap(nil, disk.CrashClone(vfs.CrashCloneCfg{})) }
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		mustPut(t, s, "d0", string(make([]byte, 2*blockBytes)))
		mustPut(t, s, "d9", string(make([]byte, 2*blockBytes)))
		if err := s.compact(t.Context(), storage.AllRange()); err != nil {
			t.Fatal(err)
		}
		levels, err := s.db.SSTables()
		if err != nil {
			t.Fatal(err)
		}
		if waitsForFlush {
			mustPut(t, s, "d5", "in the memtable")
		}
		synctest.Wait()
		spanning.Store(new(levels[Levels-1][0].BackingSSTNum.String() + ".sst"))
		ingestKey(t, s, "d5")
		synctest.Wait()
		spanning.Store(nil)
		hasFailed = reads.Load() >= failing
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}

		restarted := openOn(t, cmp.Or(atExit.Load(), disk))
		defer restarted.Close()
		if got := has(restarted, "d0", "d9"); len(got) != 2 {
			t.Errorf("after read %d has failed, the store has only %s", failing, got)
		}
	})
	return hasFailed
}
