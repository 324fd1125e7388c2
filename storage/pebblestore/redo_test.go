package pebblestore

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/enginetest"
)

// memoryMark is a RedoMark. Setting it fails with err, unless that is nil.
type memoryMark struct {
	isSet atomic.Bool
	err   error
}

func newMark(isSet bool) *memoryMark {
	m := new(memoryMark)
	m.isSet.Store(isSet)
	return m
}

func (m *memoryMark) HasRedoMark() bool { return m.isSet.Load() }

func (m *memoryMark) SetRedoMark(isSet bool) error {
	if m.err == nil {
		m.isSet.Store(isSet)
	}
	return m.err
}

// openMarked opens a store with a mark, and counts its reports of corruption.
func openMarked(t *testing.T, fs vfs.FS, mark RedoMark) (_ *Store, alarms int) {
	t.Helper()
	var count atomic.Int32
	o := testOptions(t, fs)
	o.Logger = slog.New(slog.DiscardHandler)
	o.RedoMark = mark
	o.Event = func(e Event) {
		if e.Kind == event.StoreCorrupt || e.Kind == event.StoreError {
			count.Add(1)
		}
	}
	s, err := Open(testDir, o)
	noErrors(t, err)
	return s, int(count.Load())
}

func setting(pairs ...string) *storage.Batch {
	b := new(storage.Batch)
	for pair := range slices.Chunk(pairs, 2) {
		b.Set([]byte(pair[0]), []byte(pair[1]))
	}
	return b
}

// summary returns each key with the first byte of its value.
func summary(t *testing.T, s *Store) (text string) {
	t.Helper()
	all := storage.AllRange()
	noErrors(t, s.Scan(all.Lower, all.Upper, func(key, value []byte) bool {
		text += fmt.Sprintf("%s=%.1s ", key, value)
		return true
	}))
	return text
}

// powerLosses keeps what a loss of power would leave, before and after every sync.
type powerLosses struct {
	disk *vfs.MemFS
	mark *memoryMark

	sync.Mutex
	rng  *rand.Rand // nil while no losses are wanted
	left []powerLoss
}

type powerLoss struct {
	disk     *vfs.MemFS
	isMarked bool
}

func (p *powerLosses) fs() vfs.FS { return &hookFS{p.disk, p.lose} }

func (p *powerLosses) begin() {
	p.Lock()
	defer p.Unlock()
	p.rng = rand.New(rand.NewPCG(1, 2))
}

func (p *powerLosses) lose() {
	p.Lock()
	defer p.Unlock()
	if p.rng == nil {
		return
	}
	for _, percent := range []int{0, 50} {
		disk := crashClone(p.disk, vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: p.rng})
		p.left = append(p.left, powerLoss{disk, p.mark.HasRedoMark()})
	}
}

// TestPowerLossAtEachStepOfAnIngestion also cuts the power at each step of one start that completes the
// ingestion. Pebble ingests in another way if the tables overlap the memtable.
func TestPowerLossAtEachStepOfAnIngestion(t *testing.T) {
	for name, earlier := range map[string]*storage.Batch{
		"into an empty range": setting("gone", "1", "range", "1", "rest", "1"),
		"over the memtable":   setting("gone", "1", "range", "1", "rest", "1", "d00", "1", "d075", "1"),
	} {
		t.Run(name, func(t *testing.T) {
			losses := &powerLosses{disk: vfs.NewCrashableMem(), mark: newMark(false)}
			s, _ := openMarked(t, losses.fs(), losses.mark)
			mustApply(t, s, earlier)
			before := summary(t, s)
			b := twoFilled()
			b.Delete([]byte("gone"))
			b.DeleteRange([]byte("ra"), []byte("rb"))
			losses.begin()
			mustApply(t, s, b)
			losses.Lock()
			acknowledged := len(losses.left)
			losses.Unlock()
			after := summary(t, s)
			noErrors(t, s.Close())

			// check returns whether the start had to complete the batch.
			check := func(loss powerLoss, allowed ...string) (wasRedone bool) {
				half := openReadOnly(t, loss.disk)
				hasRecord := len(recordKeys(t, half)) > 0
				wasRedone = hasRecord && len(has(half, "d39")) > 0
				noErrors(t, half.Close())
				if hasRecord && !loss.isMarked {
					t.Error("an earlier release would open a store that has a redo record")
				}
				mark := newMark(loss.isMarked)
				s, alarms := openMarked(t, loss.disk.CrashClone(vfs.CrashCloneCfg{}), mark)
				if got := summary(t, s); !slices.Contains(allowed, got) {
					t.Errorf("the store has %s", got)
				}
				if alarms > 0 || len(s.Damaged()) > 0 || mark.HasRedoMark() {
					t.Errorf("%d alarms, the lost ranges %q, and the mark %v", alarms, s.Damaged(), mark.HasRedoMark())
				}
				noErrors(t, s.Close())
				return wasRedone
			}
			var redone *powerLoss
			for i, loss := range losses.left {
				if i >= acknowledged {
					check(loss, after)
				} else if check(loss, before, after) {
					redone = &loss
				}
			}
			if redone == nil {
				t.Fatal("no loss came between the tables and the rest of the batch")
			}
			again := &powerLosses{disk: redone.disk, mark: newMark(true)}
			again.begin()
			s, _ = openMarked(t, again.fs(), again.mark)
			noErrors(t, s.Close())
			for _, loss := range again.left {
				check(loss, after)
			}
		})
	}
}

func openReadOnly(t *testing.T, fs vfs.FS) *Store {
	t.Helper()
	o := testOptions(t, fs)
	o.ReadOnly = true
	s, err := Open(testDir, o)
	noErrors(t, err)
	return s
}

func recordKeys(t *testing.T, s *Store) (keys []string) {
	t.Helper()
	noErrors(t, s.Scan(redoRange.Lower, redoRange.Upper, func(key, _ []byte) bool {
		keys = append(keys, string(key))
		return true
	}))
	return keys
}

// TestRedoRecordsAfterALoss leaves a record that would set "rest" to an outdated value.
func TestRedoRecordsAfterALoss(t *testing.T) {
	record := redoRecord{witness: setting("d", "1").Ops()[0], rest: setting("rest", "outdated").Ops()}.encode()
	elsewhere := enginetest.Between("x", "y")
	for name, c := range map[string]struct {
		record    []byte
		isMarked  bool
		lost      storage.Range
		want      string
		isAllLost bool
	}{
		"a loss elsewhere":                      {record, true, elsewhere, "outdated", false},
		"a loss may have uncovered the record":  {record, true, redoRange, "new", true},
		"a loss may have uncovered the witness": {record, true, enginetest.Between("d", "e"), "new", true},
		"an earlier release has uncovered it":   {record, false, elsewhere, "new", true},
		"a malformed record":                    {record[:len(record)-1], true, elsewhere, "new", true},
		"a loss may have taken the record":      {nil, true, redoRange, "new", true},
		"no ingestion was in progress":          {nil, false, redoRange, "new", false},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			s := openOn(t, disk)
			b := setting("d", "1", "rest", "new")
			if c.record != nil {
				b.Set(append(slices.Clone(redoRange.Lower), 1), c.record)
			}
			mustApply(t, s, b)
			noErrors(t, s.damage.recordLost([]storage.Range{c.lost}), s.Close())

			s, alarms := openMarked(t, disk, newMark(c.isMarked))
			defer s.Close()
			if got, _ := s.Get([]byte("rest")); string(got) != c.want || len(recordKeys(t, s)) > 0 {
				t.Errorf("the value is %q, and the records are %q", got, recordKeys(t, s))
			}
			isAllLost := slices.ContainsFunc(s.Damaged(), func(r storage.Range) bool {
				return reflect.DeepEqual(r, storage.AllRange())
			})
			if isAllLost != c.isAllLost || (alarms > 0) != c.isAllLost {
				t.Errorf("%d alarms, and the lost ranges are %q", alarms, s.Damaged())
			}
		})
	}
}

// Several executors ingest at once, so a crash can leave a record of each.
func TestEachInterruptedIngestionIsCompleted(t *testing.T) {
	disk := vfs.NewMem()
	s := openOn(t, disk)
	b := setting("a", "1", "c", "1") // the tables of b were not ingested
	for i, name := range []string{"a", "b", "c"} {
		record := redoRecord{witness: setting(name, "1").Ops()[0], rest: setting(name+"-rest", "2").Ops()}
		b.Set(append(slices.Clone(redoRange.Lower), byte(i)), record.encode())
	}
	mustApply(t, s, b)
	noErrors(t, s.Close())

	s, alarms := openMarked(t, disk, newMark(true))
	defer s.Close()
	if got, want := summary(t, s), "a=1 a-rest=2 c=1 c-rest=2 "; got != want || alarms > 0 {
		t.Errorf("got %q and %d alarms, want %q and none", got, alarms, want)
	}
}

func TestRedoMarkIsSetOnlyAroundIngestions(t *testing.T) {
	mark := newMark(false)
	s, _ := openMarked(t, vfs.NewMem(), mark)
	var got []bool
	for _, step := range []func(){
		func() { mustApply(t, s, setting("a", "1")) },
		func() { mustApply(t, s, enginetest.Filling("d")) },
		func() { noErrors(t, s.ClearRedoMark()) },
		func() { noErrors(t, s.ClearRedoMark()) },
		func() { mustApply(t, s, enginetest.Filling("e")) },
		func() { noErrors(t, s.Close()) },
	} {
		step()
		got = append(got, mark.HasRedoMark())
	}
	if want := []bool{false, true, true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("the mark was %v, want %v", got, want)
	}
}

// A record without the mark would make all keys count as damaged.
func TestRedoMarkOutlastsItsRecords(t *testing.T) {
	disk, mark := vfs.NewCrashableMem(), newMark(false)
	s, _ := openMarked(t, disk, mark)
	key, err := s.ingest.redo.begin(redoRecord{})
	noErrors(t, err, s.db.LogData(nil, pebble.Sync), s.db.Delete(key, pebble.NoSync))
	s.ingest.redo.end()
	noErrors(t, s.ClearRedoMark(), s.ClearRedoMark())
	crashed, alarms := openMarked(t, disk.CrashClone(vfs.CrashCloneCfg{}), mark)
	if alarms > 0 {
		t.Errorf("%d alarms after a loss of power", alarms)
	}
	noErrors(t, crashed.Close(), s.Close())
}

func TestBatchesThatAreNotIngested(t *testing.T) {
	for name, prepare := range map[string]func(*Store, *memoryMark){
		"the mark can't be set": func(_ *Store, m *memoryMark) { m.err = errors.New("the disk is full") },
		"the first key keeps its value": func(s *Store, _ *memoryMark) {
			filled, _ := twoFilled().Split(0)
			mustApply(t, s, setting(string(filled[0][0].Key), string(filled[0][0].Value)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			mark := newMark(false)
			s, _ := openMarked(t, vfs.NewMem(), mark)
			defer s.Close()
			prepare(s, mark)
			mustApply(t, s, twoFilled())
			if kept := has(s, "d00", "d39", "v", "rest"); len(kept) != 4 || s.ingest.tables.Load() != 0 || mark.HasRedoMark() {
				t.Errorf("the store has %q and %d tables; its mark is %v", kept, s.ingest.tables.Load(), mark.HasRedoMark())
			}
		})
	}
}

func TestRedoRecordFormat(t *testing.T) {
	const golden = "\x01" + "\x00\x01w\x02ww" + "\x00\x01a\x011" + "\x01\x01b\x00" + "\x02\x01c\x01d"
	b := setting("w", "ww", "a", "1")
	b.Delete([]byte("b"))
	b.DeleteRange([]byte("c"), []byte("d"))
	want := redoRecord{witness: b.Ops()[0], rest: b.Ops()[1:]}
	if got := want.encode(); string(got) != golden {
		t.Errorf("encoded as %q", got)
	}
	if got, ok := decodeRedoRecord([]byte(golden)); !ok || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("decoded as %v, %v", got, ok)
	}
	for _, bad := range []string{"", "\x01", "\x02" + golden[1:], golden[:len(golden)-1], golden + "\x03\x00\x00"} {
		if _, ok := decodeRedoRecord([]byte(bad)); ok {
			t.Errorf("%q was decoded", bad)
		}
	}
}
