package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/testing/remains"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/enginetest"
)

func unpaced(PurgeStep) error { return nil }

// secret is what the tests erase. It repeats itself, so that no compressed block has half of it literally.
const secret = "QzQzQzQzQzQzQzQzQzQzQzQzQzQzQzQz"

func (s *blobStore) secretsIn() []string {
	return remains.Find(s.t, s.options.FS, testDir, secret)[secret]
}

func (s *blobStore) put(key, value string) { mustPut(s.t, s.Store, key, value) }

func (s *blobStore) delete(key string) {
	var b storage.Batch
	b.Delete([]byte(key))
	mustApply(s.t, s.Store, &b)
}

func (s *blobStore) reclaim() {
	s.must(s.Reclaim(s.t.Context(), storage.AllRange().Lower, storage.AllRange().Upper))
	synctest.Wait()
}

// fill writes enough keys that a few deletions among them cause no compaction.
func (s *blobStore) fill(prefix string) {
	for i := range 50 {
		s.put(fmt.Sprint(prefix, i), "kept")
	}
}

// hidingPlaces leave the secret in a file with the given part of a name, although the store no longer has it.
var hidingPlaces = []struct {
	name, file string
	hide       func(*blobStore)
}{
	{"an overwritten value", ".sst", func(s *blobStore) {
		s.put("d1", secret)
		s.reclaim()
		s.put("d1", "new")
	}},
	{"the end of a reused log", ".log", func(s *blobStore) {
		for i := range 6 {
			s.put("d0", strings.Repeat("a", 300<<10>>i))
			s.put("d1", secret)
			s.delete("d1")
			s.flush()
		}
	}},
	{"a nearly full blob file", ".blob", func(s *blobStore) {
		s.write(0, 300, 1, blobValueBytes)
		s.put("v1", strings.Repeat(secret, 200))
		s.reclaim()
		s.delete("v1")
		s.reclaim()
	}},
	{"a deletion in the last level", ".sst", func(s *blobStore) {
		s.fill("i")
		s.delete("i2" + secret)
		s.reclaim()
	}},
	{"a table with only one key, written under a snapshot", ".sst", func(s *blobStore) {
		s.put("d1", secret)
		snapshot, err := s.Snapshot()
		s.put("d1", "new")
		s.reclaim()
		s.must(err, snapshot.Close())
	}},
	{"the file of a virtual table", ".sst", func(s *blobStore) {
		s.fill("a")
		s.put("m", secret)
		s.reclaim()
		s.purge()
		mustApply(s.t, s.Store, enginetest.Filling("d"))
		s.delete("m")
		s.reclaim()
		files, err := s.currentFiles()
		if s.must(err); !slices.ContainsFunc(files.tables, func(t tableInfo) bool { return t.isVirtual }) {
			s.t.Fatal("the table was not split")
		}
	}},
	{"the first key of a former table", "MANIFEST", func(s *blobStore) {
		for i := range 30 { // with many tables, few changes don't make Pebble begin a new MANIFEST
			s.put(fmt.Sprint("d", 100+i), "kept")
			s.reclaim()
		}
		s.purge()
		s.put("i"+secret, "")
		s.flush()
		s.delete("i" + secret)
	}},
}

func TestPurgeLeavesNothing(t *testing.T) {
	for _, place := range hidingPlaces {
		t.Run(place.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newBlobStore(t, vfs.NewMem())
				place.hide(s)
				before := s.contents()
				if !slices.ContainsFunc(s.secretsIn(), func(name string) bool { return strings.Contains(name, place.file) }) {
					t.Fatalf("before the purge, the secret is only in %q", s.secretsIn())
				}
				s.must(s.Purge(t.Context(), PurgeState{}, 0, unpaced))
				if left := s.secretsIn(); len(left) > 0 {
					t.Errorf("the secret is in %q", left)
				}
				s.reopen()
				if s.contents() != before {
					t.Error("the purge has changed the contents")
				}
			})
		})
	}
}

// A compaction joins an overwritten value and a write from during the purge in one table.
func TestPurgeCompactsATableThatHasNewerWritesToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		s.put("d1", secret)
		snapshot, err := s.Snapshot()
		s.must(err)
		s.put("d1", "new")
		joinTables := sync.OnceFunc(func() {
			s.put("d1", "newer")
			s.reclaim()
			s.must(snapshot.Close())
		})
		s.must(s.Purge(t.Context(), PurgeState{}, 0, func(PurgeStep) error {
			joinTables()
			return nil
		}))
		if left := s.secretsIn(); len(left) > 0 {
			t.Errorf("the secret is in %q", left)
		}
	})
}

func (s *blobStore) contents() string {
	var all strings.Builder
	s.must(s.Scan(storage.AllRange().Lower, storage.AllRange().Upper, func(key, value []byte) bool {
		fmt.Fprintf(&all, "%s=%s\n", key, value)
		return true
	}))
	return all.String()
}

// The power fails after each step, and keys are overwritten between the steps.
func TestPurgeResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewCrashableMem()
		s := newBlobStore(t, disk)
		for i := range 4 {
			s.write(100*i, 100*i+100, 1, blobValueBytes)
			s.put(fmt.Sprint("v", i), strings.Repeat(secret, 200))
			s.put(fmt.Sprint("d", i), secret)
			s.reclaim()
		}
		for i := range 4 {
			s.delete(fmt.Sprint("v", i))
			s.delete(fmt.Sprint("d", i))
		}
		var state PurgeState
		errCrash := errors.New("crash")
		crashes := 0
		for err := errCrash; err != nil; crashes++ {
			if crashes > 100 || !errors.Is(err, errCrash) {
				t.Fatalf("after %d crashes: %v", crashes, err)
			}
			disk = disk.CrashClone(vfs.CrashCloneCfg{})
			s.options.FS = disk
			s.reopen()
			hasOldValues := slices.ContainsFunc(s.secretsIn(), func(name string) bool { return isTable(name) || isBlob(name) })
			err = s.Purge(t.Context(), state, 0, func(step PurgeStep) error {
				state = step.State
				s.write(0, 1, 1, blobValueBytes)
				if hasOldValues {
					return errCrash
				}
				return nil
			})
		}
		if left := s.secretsIn(); len(left) > 0 || s.check() > 0 || crashes < 5 {
			t.Errorf("after %d crashes, the secret is in %q", crashes, left)
		}
	})
}

func TestPurgeResumesAmongTheBlobFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		const files = 4
		for i := range files {
			s.write(20*i, 20*i+20, 1, blobValueBytes)
			s.put(fmt.Sprint("v", i), strings.Repeat(secret, 200))
			s.reclaim()
		}
		for i := range files {
			s.delete(fmt.Sprint("v", i))
		}
		var state PurgeState
		errStop := errors.New("stop")
		err := s.Purge(t.Context(), state, 0, func(step PurgeStep) error {
			if state = step.State; state.BlobsBelow != 0 {
				return errStop
			}
			return nil
		})
		s.reopen()
		if !errors.Is(err, errStop) || !slices.ContainsFunc(s.secretsIn(), isBlob) {
			t.Fatalf("%v, and the secret is in %q", err, s.secretsIn())
		}
		s.must(s.Purge(t.Context(), state, 0, unpaced))
		if left := s.secretsIn(); len(left) > 0 || s.check() > 0 {
			t.Errorf("the secret is in %q", left)
		}
	})
}

func TestPurgeWaitsForReaders(t *testing.T) {
	for name, read := range map[string]func(*blobStore) (end func() error){
		"snapshot": func(s *blobStore) func() error {
			snapshot, err := s.Snapshot()
			s.must(err)
			return snapshot.Close
		},
		"iterator": func(s *blobStore) func() error {
			it, err := s.db.NewIter(nil)
			s.must(err)
			return it.Close
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newBlobStore(t, vfs.NewMem())
			s.put("d1", secret)
			s.flush()
			end := read(s)
			s.delete("d1")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := s.Purge(ctx, PurgeState{}, 0, unpaced); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("beside an open %s: %v", name, err)
			}
			s.must(end())
			s.purge()
			if left := s.secretsIn(); len(left) > 0 {
				t.Errorf("after the %s, the secret is in %q", name, left)
			}
		})
	}
}

func TestSecondPurgeRewritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		s.write(0, 300, 1, blobValueBytes)
		s.put("d", string(s.want[0]))
		s.purge()
		before, err := s.currentFiles()
		s.must(err)
		s.purge()
		after, err := s.currentFiles()
		s.must(err)
		for _, table := range before.tables {
			if name := fmt.Sprintf("%06d.sst", table.fileNumber); !table.hasRangeKeys && !after.names()[name] {
				t.Errorf("%s was rewritten", name)
			}
		}
		if fmt.Sprint(before.blobBytes) != fmt.Sprint(after.blobBytes) {
			t.Errorf("the blob files were %v, and are %v", before.blobBytes, after.blobBytes)
		}
	})
}

func TestPurgeKeepsItsReserve(t *testing.T) {
	for _, prefix := range []string{"d", "v"} { // values in a table, and in a blob file
		synctest.Test(t, func(t *testing.T) {
			const reserve = 8 << 20
			disk := newSmallDisk(t, 1<<30)
			s := newBlobStore(t, disk)
			value := make([]byte, 100<<10)
			for i := range 40 {
				s.random.Read(value)
				s.put(fmt.Sprint(prefix, i), string(value))
			}
			s.put(prefix+"2secret", strings.Repeat(secret, 200))
			s.purge()
			s.delete(prefix + "2secret")
			disk.setSize(disk.used() + reserve + 1<<20)
			err := s.Purge(t.Context(), PurgeState{}, reserve, unpaced)
			time.Sleep(time.Minute)
			if !errors.Is(err, syscall.ENOSPC) || disk.free() < reserve {
				t.Errorf("%s: %v, and %d bytes are free", prefix, err, disk.free())
			}
			disk.setSize(disk.used() + reserve + 7<<20)
			s.must(s.Purge(t.Context(), PurgeState{}, reserve, unpaced))
			if left := s.secretsIn(); len(left) > 0 {
				t.Errorf("the secret is in %q", left)
			}
		})
	}
}

// A repair drops the range keys of a table, although the MANIFEST lists them.
func TestRepairOfATableThatAPurgeHasFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		s.fill("d")
		s.must(s.db.RangeKeyDelete([]byte("a"), []byte("z"), pebble.Sync))
		s.flush()
		files, err := s.currentFiles()
		s.must(err)
		want := s.contents()
		_, err = s.damage.recordFile(fmt.Sprintf("%06d.sst", files.tables[0].fileNumber), files.tables[0].keys)
		s.must(err)
		s.reopen()
		s.purge()
		if s.contents() != want || !s.KeepsDamagedTables() {
			t.Errorf("left is %q", s.contents())
		}
	})
}
