package pebblestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/storage"
)

// harm closes the store, and changes its oldest file with the given extension. If change returns nil, the file is removed.
func (s *blobStore) harm(extension string, change func([]byte) []byte) {
	fs := s.options.FS
	s.must(s.Close())
	names, err := fs.List(testDir)
	s.must(err)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, extension) })
	d, name := &corruptionList{fs: fs, dir: testDir}, slices.Min(names)
	file, err := readSectors(fs, d.path(name))
	s.must(err)
	if file = change(file); file == nil {
		s.must(fs.Remove(d.path(name)))
	} else {
		s.must(d.replace(name, file))
	}
}

// flip returns a change of one bit. A negative offset counts from the end.
func flip(offset int) func([]byte) []byte {
	return func(file []byte) []byte {
		file[(len(file)+offset)%len(file)] ^= 1
		return file
	}
}

func (s *blobStore) scrub() {
	files, err := s.Scrubber().Files()
	s.must(err)
	for _, f := range files {
		s.must(s.Scrubber().Check(s.t.Context(), f, func(int) error { return nil }, func() {}))
	}
}

func (s *blobStore) readDamaged() {
	for i, want := range s.want {
		got, err := s.Get(blobKey(i))
		if !bytes.Equal(got, want) && !errors.Is(err, storage.ErrCorrupt) && len(s.Damaged()) == 0 {
			s.t.Fatalf("key %d is wrong: %v", i, err)
		}
	}
}

// checkRepair opens the store, and checks it before and after its blob files are rewritten.
func (s *blobStore) checkRepair(lostMax int) {
	s.t.Helper()
	s.reopen()
	fatals := s.fatals.Load()
	s.scrub()
	if lost := s.check(); lost > lostMax || fatals == 0 {
		s.t.Errorf("%d keys are lost, after %d findings", lost, fatals)
	}
	s.purge()
	s.write(0, len(s.want), 5, 0)
	s.purge()
	s.check()
	s.scrub()
	if s.fatals.Load() != fatals {
		s.t.Error("the repaired store is corrupt")
	}
}

func TestCorruptBlobFile(t *testing.T) {
	const keys = 12
	finders := map[string]func(*blobStore){
		"read": (*blobStore).readDamaged, "scrub": (*blobStore).scrub,
		"compaction": func(s *blobStore) {
			s.options.inlinesValues = true
			s.reopen()
			_ = compactTables(s.db, refersToBlobs, func(r storage.Range) error { return s.compact(s.t.Context(), r) })
		},
	}
	for name, c := range map[string]struct {
		change func([]byte) []byte
		lost   [2]int // in a new file, and in a rewritten one
	}{
		"value":     {flip(blobValueBytes + 100), [2]int{1, 1}},
		"index":     {flip(-50), [2]int{0, keys}},
		"footer":    {flip(-30), [2]int{0, 0}},
		"truncated": {func(b []byte) []byte { return b[:len(b)-1000] }, [2]int{1, keys}},
	} {
		for finder, find := range finders {
			for rewrites, lost := range c.lost {
				t.Run(fmt.Sprint(name, " ", finder, rewrites), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						s := newBlobStore(t, vfs.NewMem())
						s.write(0, keys, 1, blobValueBytes)
						s.purge()
						s.write(1, rewrites*keys, 3, 0)
						s.purge()
						s.harm(".blob", c.change)
						s.reopen()
						find(s)
						s.checkRepair(lost)
					})
				})
			}
		}
	}
}

func TestRepairOfBlobFileKeepsNewerValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		s.write(0, 10, 1, blobValueBytes)
		s.purge()
		s.write(0, 1, 1, blobValueBytes)
		s.harm(".blob", flip(100))
		s.reopen()
		s.scrub()
		s.checkRepair(0)
	})
}

func TestOutageOfTheDiskCostsNoBlobFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		s.write(0, 10, 1, blobValueBytes)
		s.purge()
		s.harm(".blob", flip(100))
		s.reopen()
		s.scrub()
		s.must(s.Close())
		away := s.options
		away.FS = errorfs.Wrap(away.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if isBlob(op.Path) && op.Kind == errorfs.OpFileReadAt {
				return syscall.EIO
			}
			return nil
		}))
		if _, err := Open(testDir, away); !errors.Is(err, syscall.EIO) {
			t.Fatalf("Open returns %v", err)
		}
		s.checkRepair(1)
	})
}

// Some blob files have all their references in one block of the table. Others have garbage, so they are rewritten after the repair.
func TestCorruptTableWithBlobReferences(t *testing.T) {
	const keys = 60
	for _, offset := range []int{20, 400, 800, -900, -700, -300, -10, 0} {
		synctest.Test(t, func(t *testing.T) {
			s := newBlobStore(t, vfs.NewMem())
			s.write(0, keys, 1, blobValueBytes)
			for from := 0; from < keys; from += 10 {
				s.flush()
				s.write(from, from+2, 1, blobValueBytes)
			}
			s.must(s.Reclaim(t.Context(), blobKeyRange.Lower, blobKeyRange.Upper))
			lostMax := keys / 4
			if offset == 0 {
				lostMax = keys
				s.harm(".sst", func(b []byte) []byte { return make([]byte, len(b)) })
			} else {
				s.harm(".sst", flip(offset))
			}
			s.noteTables()
			s.checkRepair(lostMax)
		})
	}
}

// noteTables notes all tables of the closed store as corrupt.
func (s *blobStore) noteTables() {
	d := &corruptionList{fs: s.options.FS, dir: testDir}
	names, err := d.fs.List(testDir)
	s.must(err)
	for _, name := range names {
		if isTable(name) {
			_, err := d.recordFile(name, blobKeyRange)
			s.must(err)
			s.fatals.Add(1)
		}
	}
}

// The repair of a blob file finds a corrupt table, and the power fails at each step of both repairs.
func TestCrashDuringRepairOfBlobFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewCrashableMem()
		s := newBlobStore(t, disk)
		s.write(0, 30, 1, blobValueBytes)
		s.purge()
		s.harm(".blob", flip(-1000))
		s.reopen()
		s.scrub()
		s.harm(".sst", flip(20))
		crashed := make(chan vfs.FS, 1000)
		s.options.FS = &hookFS{FS: disk, hook: func() {
			crashed <- disk.CrashClone(vfs.CrashCloneCfg{RNG: rand.New(rand.NewPCG(1, 1))})
		}}
		s.reopen()
		lost := s.check()
		s.must(s.Close())
		close(crashed)
		for s.options.FS = range crashed {
			<-crashed // the hook is called twice for each sync
			s.reopen()
			if got := s.check(); got != lost || lost > 15 {
				t.Fatalf("%d keys are lost, and %d without a crash", got, lost)
			}
		}
	})
}

// A rewrite that meets a bad sector, or can't write its output, ends the process before Pebble panics. The next start succeeds.
func TestDiskFailsDuringBlobRewrite(t *testing.T) {
	for _, kind := range []errorfs.OpKind{errorfs.OpFileReadAt, errorfs.OpFileWrite} {
		disk := vfs.NewCrashableMem()
		var want map[int][]byte
		synctest.Test(t, func(t *testing.T) {
			s := newBlobStore(t, disk)
			s.write(0, 10, 1, blobValueBytes)
			s.purge()
			s.write(0, 1, 1, 0)
			want = s.want
		})
		o := testOptions(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if isBlob(op.Path) && op.Kind == kind && op.Offset < 2*blobValueBytes {
				return syscall.EIO
			}
			return nil
		})))
		ctx, end := context.WithCancel(t.Context())
		o.Fatal = func(string) {
			end()
			select {}
		}
		ended, err := Open(testDir, o)
		if err == nil {
			err = ended.Purge(ctx, PurgeState{}, 0, unpaced)
		}
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			s := newBlobStore(t, disk.CrashClone(vfs.CrashCloneCfg{}))
			s.want = want
			s.purge()
			if s.check() > 0 || s.KeepsDamagedTables() != (kind == errorfs.OpFileReadAt) {
				t.Errorf("lost are %q; a file was repaired: %v", s.Damaged(), s.KeepsDamagedTables())
			}
		})
	}
}
