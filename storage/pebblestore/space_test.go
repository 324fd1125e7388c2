package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
)

// roomOptions make tables of some 4 MB out of fillTable's values.
func roomOptions(t *testing.T, fs vfs.FS) Options {
	o := testOptions(t, fs)
	o.MemtableBytes = 1 << 20
	return o
}

// putAll stores fillTable's values.
func putAll(t *testing.T, s *Store) {
	t.Helper()
	for i := range tableKeys {
		mustPut(t, s, string(tableKey(i)), string(tableValue(i)))
	}
}

// A tmpfs without a size reports that it has no blocks, and none free.
func TestCompactionOnADiskWithoutASize(t *testing.T) {
	disk := vfs.NewMem()
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 0, AvailBytes: 0, UsedBytes: 1}) // MemFS takes all zeros for "unset"
	o := roomOptions(t, disk)
	o.ReserveBytes = func() int64 { return 1 << 20 }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 {
		putAll(t, s)
		if err := s.compact(t.Context(), storage.AllRange()); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDeletionsMakeRoom deletes value by value on a disk with less room than the values take, and
// writes nothing more: their room comes back.
func TestDeletionsMakeRoom(t *testing.T) {
	const values = tableKeys * tableValueBytes
	disk := newSmallDisk(t, 4*values)
	o := roomOptions(t, disk)
	o.ReserveBytes = func() int64 { return values / 8 }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	putAll(t, s)
	disk.setSize(disk.used() + values/2)
	for i := range tableKeys {
		b := new(storage.Batch)
		b.Delete(tableKey(i))
		c, err := s.Apply(b)
		if err == nil {
			err = c.Wait()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	before := tableBytes(t, disk)
	all := storage.AllRange()
	if err := s.Reclaim(t.Context(), all.Lower, all.Upper); err != nil {
		t.Fatal(err)
	}
	// Pebble's own readers, such as the one that collects statistics, may keep old tables for a moment.
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		s.db.TestOnlyWaitForCleaning()
		after := tableBytes(t, disk)
		if after <= values/8 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("tables take %d bytes, and took %d before", after, before)
		}
	}
}

func TestReclaimWorksBelowTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newSmallDisk(t, 64<<20)
		o := roomOptions(t, disk)
		o.ReserveBytes = func() int64 { return 128 << 20 }
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		putAll(t, s)
		for i := range tableKeys {
			mustPut(t, s, string(tableKey(i)), "small")
		}
		synctest.Wait()
		all := storage.AllRange()
		if err := s.Reclaim(t.Context(), all.Lower, all.Upper); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		s.db.TestOnlyWaitForCleaning()
		if left := tableBytes(t, disk); left > tableValueBytes {
			t.Errorf("tables still take %d bytes", left)
		}
	})
}

func TestReclaimLeavesRoomForTheNextFlush(t *testing.T) {
	o := testOptions(t, newSmallDisk(t, 24<<20))
	o.MemtableBytes = 16 << 20
	o.ReserveBytes = func() int64 { return 128 << 20 }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	putAll(t, s)
	want := s.reclaimReserve()
	if want < 16<<20+tableKeys*tableValueBytes {
		t.Errorf("only %d bytes stay free", want)
	}
	s.tables.lowerReserve(want)
	if err := s.Reclaim(t.Context(), []byte{0}, []byte{1}); err != nil {
		t.Fatal(err)
	}
	if got := s.tables.reserveBytes(); got != want {
		t.Errorf("an overlapping Reclaim has changed the reserve from %d to %d", want, got)
	}
}

// TestCompactionsLeaveRoom: a compaction fails before it takes the room that the log needs, and is done
// once there is room.
func TestCompactionsLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const values = tableKeys * tableValueBytes
		disk := newSmallDisk(t, 10*values)
		o := roomOptions(t, disk)
		o.ReserveBytes = func() int64 { return values }
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		putAll(t, s)
		putAll(t, s)
		if err := s.db.Flush(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // Pebble may compact by itself first
		s.db.TestOnlyWaitForCleaning()
		disk.setSize(disk.used() + values/2)
		for _, i := range []int{0, tableKeys - 1} { // all tables lie between them, and have to be written anew
			mustPut(t, s, string(tableKey(i)), string(tableValue(i)))
		}
		all := storage.AllRange()
		if err := s.Reclaim(t.Context(), all.Lower, all.Upper); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("a compaction without room ends with %v", err)
		}
		if free := disk.free(); free < values/4 {
			t.Errorf("%d bytes are free after it", free)
		}
		mustPut(t, s, "l", "the log goes on")
		disk.setSize(10 * values)
		if err := s.Reclaim(t.Context(), all.Lower, all.Upper); err != nil {
			t.Error(err)
		}
		if readTable(t, s, nil) != 0 {
			t.Error("values can't be read")
		}
	})
}

// TestStartOnFullDisk opens a store whose log holds more than the disk has room for. Opening it waits for room,
// without trying too often, and reports that now and then. Once there is room, it goes on by itself.
func TestStartOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newSmallDisk(t, 1<<40)
		o := testOptions(t, disk)
		o.MemtableBytes = 2 * tableKeys * tableValueBytes // nothing is flushed
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		putAll(t, s)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		disk.setSize(disk.used() + 100<<10)
		told := watchEvents(t, &o)
		opened := make(chan *Store)
		go func() {
			s, err := Open(testDir, o)
			if err != nil {
				t.Error(err)
			}
			opened <- s
		}()
		const wait = 10 * time.Minute
		before := disk.tablesCreated()
		time.Sleep(wait)
		if n := disk.tablesCreated() - before; n < 10 || n > int(wait/fullPause)+1 {
			t.Errorf("%d attempts in %v", n, wait)
		}
		if n := told(event.CompactionWithoutRoom, "no space left"); n < 2 || n > 2*int(wait/time.Minute+1) {
			t.Errorf("it was told %d times in %v", n, wait)
		}
		if n := told(event.CompactionFailed, ""); n > 0 {
			t.Errorf("a full disk was reported as another failure, %d times", n)
		}
		disk.setSize(1 << 40)
		if s = <-opened; s == nil {
			return
		}
		if readTable(t, s, nil) != 0 {
			t.Error("values can't be read")
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// watchEvents has a store report to a bus. The result counts the events of a kind whose details contain words.
func watchEvents(t *testing.T, o *Options) func(kind *event.Kind, words string) int {
	bus := event.NewBus(slog.New(slog.DiscardHandler))
	t.Cleanup(bus.Close)
	o.Event, o.Logger = nil, bus.Logger()
	return func(kind *event.Kind, words string) (n int) {
		events, _, _ := bus.Since(0)
		for _, e := range events {
			if e.Kind == kind && strings.Contains(e.Field("detail"), words) {
				n++
			}
		}
		return n
	}
}

// TestSlowDiskIsTold makes a sync hang for a minute.
func TestSlowDiskIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		fs := &hookFS{FS: vfs.NewMem(), hook: func() {
			if hangs.Load() {
				time.Sleep(time.Minute)
			}
		}}
		o := testOptions(t, fs)
		told := watchEvents(t, &o)
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		mustPut(t, s, "a", "1")
		time.Sleep(time.Minute)
		if n := told(event.DiskHangs, ".log"); n != 0 {
			t.Errorf("a disk that is well was told of %d times", n)
		}
		hangs.Store(true)
		mustPut(t, s, "a", "2")
		hangs.Store(false)
		if n := told(event.DiskHangs, ".log"); n < 1 || n > 5 {
			t.Errorf("a disk that hung for two minutes was told of %d times", n)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

// heldFS blocks the first compaction until release is closed, and signals when another one begins to write
// meanwhile.
type heldFS struct {
	vfs.FS
	first   sync.Once
	held    chan struct{}
	release chan struct{}
	another chan struct{} // of capacity 1
}

func (h *heldFS) Unwrap() vfs.FS { return h.FS }

func (h *heldFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if c == compactionWrites {
		first := false
		h.first.Do(func() { first = true; close(h.held) })
		if first {
			<-h.release
		} else {
			select {
			case h.another <- struct{}{}:
			default:
			}
		}
	}
	return h.FS.Create(name, c)
}

// TestLongCompaction: while one compaction takes long, others are done, and writes go on.
func TestLongCompaction(t *testing.T) {
	fs := &heldFS{FS: vfs.NewMem(), held: make(chan struct{}), release: make(chan struct{}), another: make(chan struct{}, 1)}
	o := testOptions(t, fs)
	stalled := make(chan string, 100)
	o.Event = func(e Event) {
		if e.Kind == event.WritesStall && strings.Contains(e.Detail, "L0") {
			stalled <- e.Detail
			close(fs.release)
		}
	}
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	write := func(prefix string, memtables int) {
		value := strings.Repeat("v", 1<<10)
		for i := range memtables << 6 {
			mustPut(t, s, fmt.Sprintf("%s%03d", prefix, i%64), value)
		}
	}
	for running := false; !running; {
		write("a", 1)
		select {
		case <-fs.held:
			running = true
		default:
		}
	}
	write("b", 20)
	select {
	case reason := <-stalled:
		t.Fatalf("writes waited for one compaction: %s", reason)
	default:
	}
	<-fs.another
	close(fs.release)
}

// TestLogsShrink: if there is little room, logs that hold nothing any more give back their space, and new logs
// take none before they are written.
func TestLogsShrink(t *testing.T) {
	disk := newSmallDisk(t, 1<<30)
	o := roomOptions(t, disk)
	o.ReserveBytes = func() int64 { return 1 << 20 }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	putAll(t, s)
	logBytes := func() int { return bytesOf(t, disk, ".log") }
	before := logBytes()
	if err := s.ShrinkLogs(t.Context()); err != nil || logBytes() < before {
		t.Errorf("logs take %d bytes, and took %d, where there is room: %v", logBytes(), before, err)
	}
	disk.setSize(disk.used() + 4<<20)
	if err := s.ShrinkLogs(t.Context()); err != nil {
		t.Fatal(err)
	}
	if after := logBytes(); after > before/8 {
		t.Errorf("logs take %d bytes, and took %d before", after, before)
	}
	if readTable(t, s, nil) != 0 {
		t.Error("values can't be read")
	}
}

// TestLogsShrinkAgain: logs that were begun on a disk that was short of space have grown all the same.
func TestLogsShrinkAgain(t *testing.T) {
	disk := newSmallDisk(t, 1<<30)
	o := roomOptions(t, disk)
	o.ReserveBytes = func() int64 { return 1 << 30 }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 {
		putAll(t, s)
		if err := s.ShrinkLogs(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := bytesOf(t, disk, ".log"); left > tableValueBytes {
			t.Errorf("logs still take %d bytes", left)
		}
		if m := s.Metrics(); m.DiskBytes > uint64(disk.used())+o.MemtableBytes {
			t.Errorf("the store reports %d bytes, but takes %d", m.DiskBytes, disk.used())
		}
	}
}

// TestOldLogsMakeRoomForTheFlush: the memtable is larger than the free space and any one old log together.
func TestOldLogsMakeRoomForTheFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newSmallDisk(t, 1<<30)
		o := roomOptions(t, disk)
		o.MemtableBytes = 16 << 20
		o.ReserveBytes = func() int64 { return 1 << 20 }
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		defer disk.setSize(1 << 30)
		putAll(t, s) // fills a log for each of the first, growing memtables
		if err := s.db.Flush(); err != nil {
			t.Fatal(err)
		}
		for i := range tableKeys / 2 {
			mustPut(t, s, string(tableKey(i)), string(tableValue(i)))
		}
		synctest.Wait()
		disk.setSize(disk.used() + 100<<10)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := s.ShrinkLogs(ctx); err != nil {
			t.Errorf("logs still take %d bytes: %v", bytesOf(t, disk, ".log"), err)
		}
	})
}

// TestShrinkLogsKeepsUnflushedWrites: the flush fails, and the process ends.
func TestShrinkLogsKeepsUnflushedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := vfs.NewCrashableMem()
		disk := newSmallDisk(t, 1<<30)
		disk.FS = files
		o := roomOptions(t, disk)
		o.MemtableBytes = 4 * tableKeys * tableValueBytes // nothing is flushed
		o.ReserveBytes = func() int64 { return 1 << 20 }
		s, err := Open(testDir, o)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		defer disk.setSize(1 << 30)
		putAll(t, s)
		disk.setSize(disk.used() + 100<<10)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := s.ShrinkLogs(ctx); err == nil {
			t.Fatal("the flush has found room")
		}
		restarted := openOn(t, files.CrashClone(vfs.CrashCloneCfg{}))
		defer restarted.Close()
		if readTable(t, restarted, nil) != 0 || len(restarted.Damaged()) > 0 {
			t.Error("writes are lost")
		}
	})
}

// TestPurgeFreesSpace: a store whose keys are deleted gives back its tables and its logs, although the disk has room.
func TestPurgeFreesSpace(t *testing.T) {
	disk := newSmallDisk(t, 1<<30)
	o := roomOptions(t, disk)
	o.ReserveBytes = func() int64 { return 1 << 20 }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	putAll(t, s)
	logsBefore, all, deletions := bytesOf(t, disk, ".log"), storage.AllRange(), new(storage.Batch)
	if err := s.Scan(all.Lower, all.Upper, func(key, _ []byte) bool { deletions.Delete(key); return true }); err != nil {
		t.Fatal(err)
	}
	commit, err := s.Apply(deletions)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(commit.Wait(), s.Purge(t.Context(), PurgeState{}, 0, unpaced)); err != nil {
		t.Fatal(err)
	}
	if data, logs := s.Metrics().DataBytes, bytesOf(t, disk, ".log"); data > 4<<10 || logs > logsBefore/8 {
		t.Errorf("data takes %d bytes; logs take %d, and took %d before", data, logs, logsBefore)
	}
}

// allocationsFile discards writes, and records the ends of its allocations.
type allocationsFile struct {
	vfs.File
	ends []int64
}

func (*allocationsFile) Write(p []byte) (int, error) { return len(p), nil }

func (f *allocationsFile) Preallocate(offset, length int64) error {
	f.ends = append(f.ends, (offset+length)>>20)
	return nil
}

func TestALargeLogTakesItsSpaceInSteps(t *testing.T) {
	file := new(allocationsFile)
	log := &walFile{File: file, fs: new(walFS)}
	_ = log.Preallocate(0, 200<<20)
	megabyte := make([]byte, 1<<20)
	for _, step := range []struct {
		writes int
		want   string
	}{{72, "[72]"}, {1, "[72 144]"}, {200, "[72 144 200]"}} {
		for range step.writes {
			_, _ = log.Write(megabyte)
		}
		if got := fmt.Sprint(file.ends); got != step.want {
			t.Errorf("allocations end at %s MiB, want %s", got, step.want)
		}
	}
}
