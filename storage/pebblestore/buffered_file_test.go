package pebblestore

import (
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableCounter counts the writes to new tables, and the new tables that are open.
type tableCounter struct {
	vfs.FS
	writes, open atomic.Int64
	// isFull has each write to a table fail.
	isFull atomic.Bool
}

func (c *tableCounter) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	if err != nil || !isTable(name) {
		return f, err
	}
	c.open.Add(1)
	return countedTable{File: f, counter: c}, nil
}

type countedTable struct {
	vfs.File
	counter *tableCounter
}

func (f countedTable) Write(p []byte) (int, error) {
	f.counter.writes.Add(1)
	if f.counter.isFull.Load() {
		return 0, syscall.ENOSPC
	}
	return f.File.Write(p)
}

func (f countedTable) Close() error {
	f.counter.open.Add(-1)
	return f.File.Close()
}

// openUnflushed returns a store with the values of putAll in its memtable.
func openUnflushed(t *testing.T, fs vfs.FS) *Store {
	o := testOptions(t, fs)
	o.MemtableBytes = 4 * tableKeys * tableValueBytes
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	putAll(t, s)
	return s
}

func TestTablesAreWrittenInLargePieces(t *testing.T) {
	disk := &tableCounter{FS: vfs.NewMem()}
	s := openUnflushed(t, disk)
	if err := s.db.Flush(); err != nil {
		t.Fatal(err)
	}
	if mean := tableKeys * tableValueBytes / disk.writes.Load(); mean < tableWriteBytes/4 {
		t.Errorf("a write has %d bytes on average", mean)
	}
}

func TestFailedTablesAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &tableCounter{FS: vfs.NewMem()}
		s := openUnflushed(t, disk)
		disk.isFull.Store(true)
		time.AfterFunc(5*fullPause, func() { disk.isFull.Store(false) })
		if err := s.db.Flush(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if n := disk.open.Load(); n != 0 {
			t.Errorf("%d tables are still open for writing", n)
		}
		if readTable(t, s, nil) != 0 {
			t.Error("values can't be read")
		}
	})
}
