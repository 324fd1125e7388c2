package pebblestore

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/storage"
)

// twoLevels is a closed store whose upper table overwrites and deletes some keys of the lower one.
type twoLevels struct {
	t            *testing.T
	disk         *vfs.MemFS
	old, current map[string]string
	upper        string
	layout       *sstable.Layout
}

func (l *twoLevels) must(errs ...error) {
	l.t.Helper()
	if err := errors.Join(errs...); err != nil {
		l.t.Fatal(err)
	}
}

func newTwoLevels(t *testing.T, keys int, deletesRange, isVirtual bool) *twoLevels {
	l := &twoLevels{t: t, disk: vfs.NewCrashableMem(), old: make(map[string]string)}
	o := testOptions(t, l.disk)
	o.MemtableBytes = 1 << 20
	cache := pebble.NewCache(1 << 20)
	defer cache.Unref()
	options := o.withDefaults().pebble(cache, l.disk, nil, new(syncDelay))
	options.DisableAutomaticCompactions = true
	options.EnsureDefaults()
	db, err := pebble.Open(testDir, options)
	l.must(err)
	random := rand.NewChaCha8([32]byte{})
	set := func(into map[string]string, step int) {
		for i := 0; i < keys; i += step {
			key, value := fmt.Sprintf("k%03d", i), make([]byte, 400)
			random.Read(value[:100+300*(i/100%2)]) // some blocks are compressed, and some are not
			into[key] = string(value)
			l.must(db.Set([]byte(key), value, pebble.NoSync))
		}
	}
	remove := func(lower, upper string) {
		maps.DeleteFunc(l.current, func(k, _ string) bool { return lower <= k && k < upper })
	}
	set(l.old, 1)
	l.must(db.Compact(t.Context(), []byte("k"), []byte("l"), false))
	l.current = maps.Clone(l.old)
	set(l.current, 2)
	l.must(db.Delete([]byte("k003"), nil))
	remove("k003", "k004")
	if deletesRange {
		l.must(db.DeleteRange([]byte("k300"), []byte("k305"), nil))
		remove("k300", "k305")
	}
	l.must(db.Flush())
	if isVirtual {
		l.must(db.Excise(t.Context(), pebble.KeyRange{Start: []byte("k200"), End: []byte("k205")}))
		remove("k200", "k205")
	}
	levels, err := db.SSTables()
	l.must(err, db.Close())
	l.upper = levels[0][0].BackingSSTNum.String() + ".sst"
	r, err := sstable.NewMemReader(l.file(), options.MakeReaderOptions())
	l.must(err)
	l.layout, err = r.Layout()
	l.must(err, r.Close())
	return l
}

func (l *twoLevels) file() []byte {
	file, err := readSectors(l.disk, l.disk.PathJoin(testDir, l.upper))
	l.must(err)
	return file
}

// corrupt changes a byte in each of the named blocks of the upper table, and notes the table as corrupt.
func (l *twoLevels) corrupt(blocks string) {
	data, file := l.layout.Data, l.file()
	offsets := map[string]uint64{
		"first": 0, "early": data[len(data)/8].Offset, "middle": data[len(data)/3].Offset, "last": data[len(data)-1].Offset,
		"index": l.layout.Index[0].Offset, "filter": l.layout.Filter[0].Offset, "deletions": l.layout.RangeDel.Offset,
		"properties": l.layout.Properties.Offset, "metaindex": l.layout.MetaIndex.Offset, "footer": l.layout.Footer.Offset,
	}
	for name := range strings.FieldsSeq(blocks) {
		file[offsets[name]+2] ^= 0x55
	}
	d, err := readCorruptionList(l.disk, testDir)
	l.must(err)
	_, err = d.recordFile(l.upper, storage.AllRange())
	l.must(err, d.replace(l.upper, file))
}

// check opens the store. Each key has to be current, or to lie in a lost range and have its value of the lower table.
func (l *twoLevels) check(disk vfs.FS, lostMax int) {
	s := openOn(l.t, disk)
	defer s.Close()
	for range 2 {
		lost := 0
		for key, old := range l.old {
			value, err := s.Get([]byte(key))
			isLost := slices.ContainsFunc(s.Damaged(), func(r storage.Range) bool { return r.Contains([]byte(key)) })
			if isLost {
				lost++
			}
			isRight := string(value) == l.current[key] || isLost && string(value) == old
			if !isRight || err != nil && !errors.Is(err, storage.ErrNotFound) {
				l.t.Fatalf("%s is wrong (%v); lost are %q", key, err, s.Damaged())
			}
		}
		if lost > lostMax || !s.KeepsDamagedTables() {
			l.t.Fatalf("%d keys are lost: %q; the file is kept: %v", lost, s.Damaged(), s.KeepsDamagedTables())
		}
		l.must(s.Reclaim(l.t.Context(), []byte("k"), []byte("l")))
	}
}

const keysOfABlock = 24

func TestRepairGivesUpOnlyCorruptBlocks(t *testing.T) {
	for blocks, lost := range map[string]int{
		"": 0, "index": 0, "filter": 0, "properties": 0, "metaindex": 0, "footer": 0, "first": 1, "middle": 1, "last": 1,
		"first middle last": 3, "early middle index": 2, "early middle footer": 2, "last index filter properties metaindex": 1,
	} {
		for shape := range 4 {
			t.Run(fmt.Sprint(blocks, shape), func(t *testing.T) {
				l := newTwoLevels(t, 400, shape&1 != 0, shape&2 != 0)
				l.corrupt(blocks)
				l.check(l.disk, lost*keysOfABlock)
			})
		}
	}
	l := newTwoLevels(t, 400, true, false)
	l.corrupt("deletions")
	l.check(l.disk, 400)
	l = newTwoLevels(t, 5, false, false)
	l.corrupt("first") // which leaves an empty table
	l.check(l.disk, 5)
}

// The disk has written a block to the wrong place. Its checksum is right, but its keys are out of order.
func TestTableThatCantBeRewrittenIsEmptied(t *testing.T) {
	l := newTwoLevels(t, 400, false, false)
	l.corrupt("")
	file, data := l.file(), l.layout.Data
	fits := 1
	for data[fits].Length < data[0].Length {
		fits++
	}
	copy(file[data[fits].Offset:], file[:data[1].Offset])
	l.must((&corruptionList{fs: l.disk, dir: testDir}).replace(l.upper, file))
	l.check(l.disk, 400)
	s := openOn(t, l.disk)
	defer s.Close()
	if value, err := s.Get([]byte("k000")); string(value) != l.old["k000"] {
		t.Fatalf("the table has kept its first key (%v)", err)
	}
}

func TestCrashDuringRepair(t *testing.T) {
	l := newTwoLevels(t, 100, true, false)
	l.corrupt("middle")
	crashed := make(chan vfs.FS, 100)
	fs := errorfs.Wrap(l.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.Contains(op.Path, keptDir) && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			for _, percent := range []int{0, 100} {
				crashed <- l.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, 1))})
			}
		}
		return nil
	}))
	l.must(openOn(t, fs).Close())
	close(crashed)
	for disk := range crashed {
		l.check(disk, keysOfABlock)
	}
}
