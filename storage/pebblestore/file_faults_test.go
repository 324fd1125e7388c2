package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
)

// readFault reports whether a read of the bytes [begin, end) of a file fails with EIO.
type readFault func(path string, begin, end int64) bool

// sectorFS is a disk with a readFault. The fault ends when a table or a blob file is replaced.
type sectorFS struct {
	*vfs.MemFS
	fault atomic.Pointer[readFault]
}

func (fs *sectorFS) fail(fault readFault) { fs.fault.Store(&fault) }
func (fs *sectorFS) heal()                { fs.fault.Store(nil) }

func (fs *sectorFS) Rename(from, to string) error {
	if isTable(to) || isBlob(to) {
		fs.heal()
	}
	return fs.MemFS.Rename(from, to)
}

func (fs *sectorFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.MemFS.Open(path, options...)
	if err != nil {
		return nil, err
	}
	return &sectorFile{f, fs, path}, nil
}

type sectorFile struct {
	vfs.File
	fs   *sectorFS
	path string
}

func (f *sectorFile) ReadAt(p []byte, offset int64) (int, error) {
	if fails := f.fs.fault.Load(); fails != nil && (*fails)(f.path, offset, offset+int64(len(p))) {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(p, offset)
}

const keysOfAFile = 12

// twoFiles is a store with two tables or two blob files of the same size, and with nothing in its cache.
type twoFiles struct {
	*blobStore
	disk          *sectorFS
	victim, other string // their paths
	repairs       atomic.Int64
}

// withTwoFiles runs a test once for tables, and once for blob files.
func withTwoFiles(t *testing.T, name string, test func(*twoFiles)) {
	for _, extension := range []string{".sst", ".blob"} {
		t.Run(name+extension, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newTwoFiles(t, extension)) })
		})
	}
}

func newTwoFiles(t *testing.T, extension string) *twoFiles {
	s := &twoFiles{disk: &sectorFS{MemFS: vfs.NewMem()}}
	s.blobStore = newBlobStore(t, s.disk)
	s.options.inlinesValues = !isBlob(extension)
	s.options.Event = func(e Event) {
		if e.Kind == event.StoreRepairing && e.Detail == s.victim {
			s.repairs.Add(1)
		}
	}
	s.reopen()
	for _, from := range []int{300, 600} {
		s.write(from, from+3*keysOfAFile, 3, blobValueBytes) // these values don't compress
		s.flush()
	}
	s.reopen()
	paths := slices.Sorted(maps.Keys(s.contents()))
	paths = slices.DeleteFunc(paths, func(path string) bool { return !strings.HasSuffix(path, extension) })
	s.victim, s.other = paths[0], paths[1]
	if a, b := len(s.read(s.victim)), len(s.read(s.other)); a != b {
		t.Fatalf("the files have %d and %d bytes", a, b)
	}
	return s
}

func (s *twoFiles) read(path string) []byte {
	file, err := readSectors(s.disk.MemFS, path)
	s.must(err)
	return file
}

// contents returns all tables and blob files.
func (s *twoFiles) contents() map[string]string {
	names, err := s.disk.List(testDir)
	s.must(err)
	files := make(map[string]string)
	for _, name := range names {
		if path := s.disk.PathJoin(testDir, name); isTable(name) || isBlob(name) {
			files[path] = string(s.read(path))
		}
	}
	return files
}

func (s *twoFiles) replaceVictim(contents []byte) {
	s.must(replaceFile(s.disk, s.victim, s.victim+".new", contents))
}

// readAfterStart opens the store, and reads all keys. Pebble may keep retrying a corrupt table, so
// this can't wait until the store is idle.
func (s *twoFiles) readAfterStart() {
	opened, err := Open(testDir, s.options)
	s.must(err)
	s.Store = opened
	s.readDamaged()
}

// wantRefusal checks that the store does not open, says why, and changes no table or blob file.
func (s *twoFiles) wantRefusal() {
	s.t.Helper()
	s.must(s.Close())
	before := s.contents()
	opened, err := Open(testDir, s.options)
	if err == nil {
		s.must(opened.Close(), errors.New("the store opens"))
	}
	if text := err.Error(); !strings.Contains(text, s.disk.PathBase(s.victim)) || !strings.Contains(text, "empty file") {
		s.t.Errorf("the refusal lacks the file or the advice: %v", err)
	}
	if !maps.Equal(before, s.contents()) {
		s.t.Error("the failed start has changed files")
	}
}

// wantRepair checks that one start repairs the victim for good, and says so.
func (s *twoFiles) wantRepair(lostMin, lostMax int) {
	s.t.Helper()
	s.must(s.Close())
	fatals := s.fatals.Load()
	s.reopen()
	s.scrub()
	if lost := s.check(); lost < lostMin || lost > lostMax || s.repairs.Load() == 0 {
		s.t.Errorf("%d keys are lost after %d repairs, want %d to %d", lost, s.repairs.Load(), lostMin, lostMax)
	}
	s.write(300, 700, 15, 0)
	s.purge()
	s.reopen()
	s.check()
	if s.fatals.Load() != fatals {
		s.t.Error("the repaired store is corrupt")
	}
}

func TestBadSectorIsRepaired(t *testing.T) {
	for name, find := range map[string]func(*twoFiles){"read": (*twoFiles).readDamaged, "scrub": (*twoFiles).scrub} {
		withTwoFiles(t, name, func(s *twoFiles) {
			s.disk.fail(func(path string, begin, end int64) bool {
				return path == s.victim && begin < 6*sectorBytes && end > 5*sectorBytes
			})
			find(s)
			s.wantRepair(1, 2)
		})
	}
}

func TestPassingReadErrorsNeedNoRepair(t *testing.T) {
	withTwoFiles(t, "", func(s *twoFiles) {
		s.disk.fail(func(string, int64, int64) bool { return true })
		if _, err := s.Get(blobKey(303)); !errors.Is(err, syscall.EIO) || errors.Is(err, storage.ErrCorrupt) {
			s.t.Errorf("with the disk offline, Get returns %v", err)
		}
		var reads atomic.Int64
		s.disk.fail(func(string, int64, int64) bool { return reads.Add(1)%2 == 0 })
		if s.check() > 0 || s.fatals.Load() > 0 {
			s.t.Error("a read that fails once counts as corruption")
		}
		s.disk.heal()
	})
}

func TestUnreadableFileIsKept(t *testing.T) {
	failVictim := func(s *twoFiles, fails func(read int64) bool) {
		var reads atomic.Int64
		s.disk.fail(func(path string, _, _ int64) bool { return path == s.victim && fails(reads.Add(1)) })
	}
	for name, then := range map[string]func(*twoFiles){
		"it comes back": func(s *twoFiles) {
			s.disk.heal()
			s.wantRepair(0, 0)
		},
		"it comes back with sporadic errors": func(s *twoFiles) {
			failVictim(s, func(read int64) bool { return read%3 == 0 })
			s.wantRepair(0, 0)
		},
		"it goes away during the repair": func(s *twoFiles) {
			failVictim(s, func(read int64) bool { return read > 5 })
			s.wantRefusal()
		},
		"it is given up": func(s *twoFiles) {
			s.replaceVictim(nil)
			s.wantRepair(keysOfAFile, keysOfAFile)
		},
	} {
		withTwoFiles(t, name, func(s *twoFiles) {
			failVictim(s, func(int64) bool { return true })
			s.readDamaged()
			s.wantRefusal()
			then(s)
		})
	}
}

func TestMissingFileMayComeBack(t *testing.T) {
	withTwoFiles(t, "", func(s *twoFiles) {
		file := s.read(s.victim)
		s.must(s.Close(), s.disk.Remove(s.victim))
		s.wantRefusal()
		s.replaceVictim(file)
		s.reopen()
		if s.check() > 0 || len(s.Damaged()) > 0 {
			s.t.Errorf("lost are %q", s.Damaged())
		}
	})
}

func TestFileWithOtherContents(t *testing.T) {
	noise := func(size int) []byte {
		b := make([]byte, size)
		rand.NewChaCha8([32]byte{1}).Read(b)
		return b
	}
	for name, c := range map[string]struct {
		contents func(own, other []byte) []byte
		lost     int
	}{
		"empty":         {func(_, _ []byte) []byte { return nil }, keysOfAFile},
		"one byte less": {func(own, _ []byte) []byte { return own[:len(own)-1] }, 0},
		"half":          {func(own, _ []byte) []byte { return own[:len(own)/2+100] }, keysOfAFile / 2},
		"longer":        {func(own, _ []byte) []byte { return append(own, noise(100)...) }, 0},
		"zeros":         {func(own, _ []byte) []byte { return make([]byte, len(own)) }, keysOfAFile},
		"noise":         {func(own, _ []byte) []byte { return noise(len(own)) }, keysOfAFile},
		"short noise":   {func(_, _ []byte) []byte { return noise(100) }, keysOfAFile},
		"another file":  {func(_, other []byte) []byte { return other }, keysOfAFile},
	} {
		withTwoFiles(t, name, func(s *twoFiles) {
			s.must(s.Close())
			s.replaceVictim(c.contents(s.read(s.victim), s.read(s.other)))
			s.readAfterStart()
			s.wantRepair(c.lost, c.lost)
		})
		withTwoFiles(t, name+" while open", func(s *twoFiles) {
			s.replaceVictim(c.contents(s.read(s.victim), s.read(s.other)))
			s.scrub()
			s.wantRepair(c.lost, c.lost)
		})
	}
}

// Even the smallest tables have room for their empty replacement.
func TestSmallTableIsGivenUp(t *testing.T) {
	for i, write := range []func(*storage.Batch){
		func(b *storage.Batch) { b.Set([]byte("a"), nil) },
		func(b *storage.Batch) { b.Delete([]byte("a")) },
		func(b *storage.Batch) { b.DeleteRange([]byte("a"), []byte("b")) },
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newBlobStore(t, vfs.NewMem())
				_, err := s.Snapshot() // keeps compactions from dropping the deletions
				s.must(err)
				var b storage.Batch
				write(&b)
				_, err = s.Apply(&b)
				s.must(err)
				s.flush()
				s.options.FS = copyOfStore(s)
				s.harm(".sst", func(file []byte) []byte { return file[:0] })
				s.reopen()
				s.purge()
				if lost := s.Damaged(); len(lost) != 1 || !bytes.Equal(lost[0].Lower, []byte("a")) {
					t.Errorf("lost are %q", lost)
				}
			})
		})
	}
}

func TestLostTableThatOnlyTheLogLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mayFlush := make(chan struct{})
		defer close(mayFlush)
		s := newBlobStore(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && isTable(op.Path) && !strings.Contains(op.Path, ingestDir) {
				<-mayFlush
			}
			return nil
		})))
		mustPut(t, s.Store, "a", "1")
		s.must(s.ingest.ingest([][]storage.Op{{{Key: []byte("a"), Value: []byte("2")}}}, nil))
		fs := copyOfStore(s)
		names, err := fs.List(testDir)
		s.must(err)
		name := names[slices.IndexFunc(names, isTable)]
		wantRefusal := func() {
			_, err := Open(testDir, testOptions(t, fs))
			if !errors.Is(err, storage.ErrCorrupt) || !strings.Contains(err.Error(), strings.TrimSuffix(name, ".sst")) {
				t.Errorf("Open returns %v", err)
			}
		}
		path := fs.PathJoin(testDir, name)
		s.must(fs.Remove(path))
		wantRefusal()
		s.must(replaceFile(fs, path, path+".new", nil))
		wantRefusal()
	})
}

func copyOfStore(s *blobStore) vfs.FS {
	synctest.Wait()
	fs := vfs.NewMem()
	_, err := vfs.Clone(s.options.FS, fs, testDir, testDir)
	s.must(err)
	return fs
}
