package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/logcheck"
)

func noErrors(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// storeFiles are the contents of the files in a store's directory, by name.
type storeFiles map[string][]byte

// filesOf returns the files that kill -9 would leave now.
func filesOf(t *testing.T, disk *vfs.MemFS) storeFiles {
	t.Helper()
	disk = disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))})
	names, err := disk.List(testDir)
	noErrors(t, err)
	files := make(storeFiles)
	for _, name := range names {
		if name != keptDir && name != ingestDir {
			files[name], err = disk.UnsafeGetFileDataBuffer(path.Join(testDir, name))
			noErrors(t, err)
		}
	}
	return files
}

func (f storeFiles) disk(t *testing.T) *vfs.MemFS {
	t.Helper()
	disk := vfs.NewCrashableMem()
	noErrors(t, disk.MkdirAll(testDir, 0o755))
	for name, contents := range f {
		noErrors(t, replaceFile(disk, path.Join(testDir, name), "new", bytes.Clone(contents)))
	}
	d := &corruptionList{fs: disk}
	noErrors(t, d.syncDir(testDir), d.syncDir(""))
	return disk
}

func (f storeFiles) named(pattern string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool {
		matches, _ := path.Match(pattern, name)
		return !matches
	})
}

func (f storeFiles) newest(pattern string) string { return slices.Max(f.named(pattern)) }

func (f storeFiles) with(name string, contents []byte) storeFiles {
	f = maps.Clone(f)
	f[name] = contents
	return f
}

func (f storeFiles) without(pattern string) storeFiles {
	f = maps.Clone(f)
	for _, name := range f.named(pattern) {
		delete(f, name)
	}
	return f
}

func (f storeFiles) withFlip(name string, at int) storeFiles {
	contents := bytes.Clone(f[name])
	contents[at] ^= 1 << (at % 8)
	return f.with(name, contents)
}

// storeHistory has the files of one store at several times. The store has tables, two MANIFESTs
// and recycled logs.
type storeHistory struct {
	earlier         []storeFiles // one after each tenth write
	killed, stopped storeFiles
}

// historyKeys is how many keys a storeHistory has. The last 40 are only in the log of the killed store.
const historyKeys = 100

func historyKey(i int) string   { return fmt.Sprintf("key%03d", i) }
func historyValue(i int) string { return strings.Repeat(fmt.Sprintf("value%03d", i), 125) }

func newStoreHistory(t *testing.T) (h storeHistory) {
	disk := vfs.NewCrashableMem()
	o := testOptions(t, &hookFS{disk, func() {}})
	o.MemtableBytes = 256 << 10
	s, err := Open(testDir, o)
	noErrors(t, err)
	for i := range historyKeys {
		switch i {
		case 20:
			noErrors(t, s.Close())
			s, err = Open(testDir, o)
			noErrors(t, err)
		case 40, 60:
			noErrors(t, s.db.Flush())
		}
		mustPut(t, s, historyKey(i), historyValue(i))
		if i%10 == 0 {
			h.earlier = append(h.earlier, filesOf(t, disk))
		}
	}
	h.killed = filesOf(t, disk)
	noErrors(t, s.EmptyLogs(t.Context()), s.Close())
	h.stopped = filesOf(t, disk)
	return h
}

type startOutcome string

const (
	unharmed    startOutcome = "unharmed"
	lossNoticed startOutcome = "loss noticed"
	refused     startOutcome = "refused"
)

// startFrom opens a store of a storeHistory in which the named file has a fault. It fails the test
// after a silent loss, after a message without the name, and if a refused start has changed a file.
// It also returns how many keys the store has.
func startFrom(t *testing.T, files storeFiles, name string, faults ...errorfs.Injector) (_ startOutcome, keys int) {
	t.Helper()
	if strings.HasPrefix(name, "marker.") {
		name = strings.Join(strings.Split(name, ".")[:2], ".")
	}
	disk := files.disk(t)
	o := testOptions(t, errorfs.Wrap(disk, errorfs.Any(faults...)))
	var reported string
	o.Event = func(e Event) {
		if e.Kind == event.StoreCorrupt {
			reported += e.Detail
		}
	}
	s, err := Open(testDir, o)
	if err != nil {
		isExplained := errors.Is(err, storage.ErrCorrupt) || errors.Is(err, syscall.EIO)
		hasAdvice := strings.Contains(err.Error(), "move the directory "+testDir+" aside")
		if !isExplained || !hasAdvice || !strings.Contains(err.Error(), name) {
			t.Errorf("the refusal does not blame %s, or lacks advice: %v", name, err)
		}
		left, listErr := disk.List(testDir)
		if listErr != nil || len(left) != len(files) || !maps.EqualFunc(filesOf(t, disk), files, bytes.Equal) {
			t.Errorf("the start has changed files, and then failed: %v", err)
		}
		return refused, 0
	}
	defer s.Close()
	for i := range historyKeys {
		if value, _ := s.Get([]byte(historyKey(i))); string(value) == historyValue(i) {
			keys++
		} else if !slices.ContainsFunc(s.Damaged(), func(r storage.Range) bool { return r.Contains([]byte(historyKey(i))) }) {
			t.Fatalf("%s is lost silently", historyKey(i))
		}
	}
	if len(s.Damaged()) == 0 {
		return unharmed, keys
	}
	if !strings.Contains(reported, name) {
		t.Errorf("the event does not blame %s: %q", name, reported)
	}
	return lossNoticed, keys
}

// faultsOf returns copies of files, each with another fault in the named file.
func (h storeHistory) faultsOf(files storeFiles, name string) map[string]storeFiles {
	places := 50
	if testing.Short() {
		places = 6
	}
	faults := map[string]storeFiles{"removed": files.without(name)}
	contents := files[name]
	for i := range min(places, len(contents)) {
		at := i * (len(contents) - 1) / (min(places, len(contents)) - 1)
		zeroed := bytes.Clone(contents)
		clear(zeroed[at:min(at+4096, len(zeroed))])
		faults[fmt.Sprint("zeros at ", at)] = files.with(name, zeroed)
		faults[fmt.Sprint("flip at ", at)] = files.withFlip(name, at)
		faults[fmt.Sprint("cut at ", at)] = files.with(name, contents[:at])
	}
	kind := strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return '?'
		}
		return r
	}, name)
	for i, earlier := range h.earlier { // these copies end at the boundary of a record
		old := earlier.newest(kind)
		if strings.HasPrefix(name, "marker.") {
			faults["older "+old] = files.without(name).with(old, nil)
		} else if !bytes.Equal(earlier[old], contents) {
			faults[fmt.Sprint("older copy ", i)] = files.with(name, earlier[old])
		}
	}
	return faults
}

func TestFaultInEachFile(t *testing.T) {
	h := newStoreHistory(t)
	for end, files := range map[string]storeFiles{"killed": h.killed, "stopped": h.stopped} {
		allowed := map[string]startOutcome{ // besides unharmed
			files.newest("MANIFEST-*"):        refused,
			files.newest("marker.manifest.*"): refused,
			files.newest("marker.format-*"):   refused,
		}
		if end == "killed" {
			allowed[files.newest("*.log")] = lossNoticed
		}
		for name := range files.without("*.sst") {
			for fault, damaged := range h.faultsOf(files, name) {
				t.Run(path.Join(end, name, fault), func(t *testing.T) {
					if got, _ := startFrom(t, damaged, name); got != unharmed && got != allowed[name] {
						t.Errorf("the outcome is %q", got)
					}
				})
			}
			t.Run(path.Join(end, name, "EIO"), func(t *testing.T) {
				got, _ := startFrom(t, files, name, errorfs.InjectorFunc(func(op errorfs.Op) error {
					if path.Base(op.Path) == name && (op.Kind == errorfs.OpFileRead || op.Kind == errorfs.OpLock) {
						return syscall.EIO
					}
					return nil
				}))
				if got == lossNoticed {
					t.Error("the start has given up a file that may be readable again later")
				}
			})
		}
	}
}

// A store of an earlier release has no watermarks, and after a power loss they lag.
func TestFaultsWithoutWatermarks(t *testing.T) {
	h := newStoreHistory(t)
	files := h.killed.without(logcheck.WatermarksFile)
	log, manifest := files.newest("*.log"), files.newest("MANIFEST-*")
	inLog := func(key int) int { return bytes.Index(files[log], []byte(historyKey(key))) }
	for fault, c := range map[string]struct {
		files storeFiles
		name  string
		want  startOutcome
		keys  int
	}{
		"none":                    {files, "", unharmed, historyKeys},
		"a cut list of losses":    {files.with(corruptionFile, []byte("[{")), corruptionFile, refused, 0},
		"no marker":               {files.without("marker.manifest.*"), "marker.manifest", refused, 0},
		"no log":                  {files.without("*.log"), "*.log", lossNoticed, 60},
		"the log's first block":   {files.withFlip(log, inLog(70)), log, lossNoticed, 70},
		"the log's last block":    {files.withFlip(log, inLog(95)), log, lossNoticed, 95},
		"an empty MANIFEST":       {files.with(manifest, nil), manifest, refused, 0},
		"the MANIFEST's middle":   {files.withFlip(manifest, len(h.earlier[2][manifest])+10), manifest, refused, 0},
		"a forgotten flush":       {files.without("*.log").with(log, files[log]).with(manifest, h.earlier[4][manifest]), manifest, refused, 0},
		"a log before the newest": {files.with(log, h.earlier[9][log]).with("000999.log", nil), log, lossNoticed, 91},
	} {
		t.Run(fault, func(t *testing.T) {
			if got, keys := startFrom(t, c.files, c.name); got != c.want || keys != c.keys {
				t.Errorf("%s with %d keys, want %s with %d", got, keys, c.want, c.keys)
			}
		})
	}
}

// The manual tells how to make the markers again.
func TestMarkersMadeByHand(t *testing.T) {
	files := newStoreHistory(t).killed.without("marker.*")
	files["marker.manifest.000001."+files.newest("MANIFEST-*")] = nil
	files["marker.format-version.000001.024"] = nil
	if got, _ := startFrom(t, files, ""); got != unharmed || format != 24 {
		t.Errorf("the outcome is %q, and the format %d", got, format)
	}
}

// An earlier release leaves the watermarks as they are.
func TestEarlierReleaseInBetween(t *testing.T) {
	h := newStoreHistory(t)
	for _, files := range []storeFiles{h.killed, h.stopped} {
		disk := files.disk(t)
		db, err := pebble.Open(testDir, &pebble.Options{FS: disk, Logger: logger{log: DefaultOptions().Logger}})
		noErrors(t, err)
		noErrors(t, db.Set([]byte("other"), nil, pebble.Sync), db.Close())
		if got, _ := startFrom(t, filesOf(t, disk), ""); got != unharmed {
			t.Errorf("the outcome is %q", got)
		}
	}
}

func TestLostLogKeepsUnlistedTables(t *testing.T) {
	const ingested = "000999.sst"
	files := newStoreHistory(t).killed
	disk := files.without("*.log").with(ingested, files[files.newest("*.sst")]).disk(t)
	noErrors(t, openOn(t, disk).Close())
	_, err := disk.Stat(path.Join(testDir, keptDir, ingested))
	noErrors(t, err)
}

func TestReadOnlyStoreReportsLostLog(t *testing.T) {
	files := newStoreHistory(t).killed.without("*.log")
	disk := files.disk(t)
	o := testOptions(t, disk)
	o.ReadOnly = true
	s, err := Open(testDir, o)
	noErrors(t, err)
	noErrors(t, s.Close())
	if len(s.Damaged()) == 0 || !maps.EqualFunc(filesOf(t, disk), files, bytes.Equal) {
		t.Errorf("the lost ranges are %q, or the files have changed", s.Damaged())
	}
}

func TestLogsRemovedWhileOpen(t *testing.T) {
	disk := vfs.NewCrashableMem()
	s := openOn(t, disk)
	for i := range historyKeys {
		mustPut(t, s, historyKey(i), historyValue(i))
		if i%20 == 10 {
			noErrors(t, s.db.Flush())
		}
	}
	for _, name := range filesOf(t, disk).named("*.log") {
		noErrors(t, disk.RemoveAll(path.Join(testDir, name)))
	}
	noErrors(t, s.EmptyLogs(t.Context()), s.Close())
	if got, _ := startFrom(t, filesOf(t, disk), ""); got != unharmed {
		t.Errorf("the outcome is %q", got)
	}
}

func TestUnwritableWatermarksStopNoWrite(t *testing.T) {
	fs, on := faulty(vfs.NewMem(), logcheck.WatermarksFile, func(errorfs.OpKind) bool { return true })
	o := testOptions(t, fs)
	reports := 0
	o.Event = func(e Event) {
		if e.Kind == event.StoreError {
			reports++
		}
	}
	on.Store(true)
	s, err := Open(testDir, o)
	noErrors(t, err)
	noErrors(t, put(s, "a", "1"), put(s, "b", "2"), s.Close())
	if reports != 1 {
		t.Errorf("the failure was reported %d times", reports)
	}
}
