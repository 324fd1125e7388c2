package pebblestore

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// Without the mark, an earlier release would run on half of a batch after a crash.
func TestRedoMarkStaysWhileAnIngestionIsOpen(t *testing.T) {
	mark := newMark(false)
	s, _ := openMarked(t, vfs.NewMem(), mark)
	_, err := s.ingest.redo.begin(redoRecord{witness: setting("d", "1").Ops()[0]})
	noErrors(t, err, s.ClearRedoMark(), s.ClearRedoMark())
	if !mark.HasRedoMark() {
		t.Fatal("the running store has cleared the mark")
	}
	noErrors(t, s.Close())
	if !mark.HasRedoMark() {
		t.Error("Close has cleared the mark")
	}
}

// A start that took the tables for not ingested would drop the rest of their batch.
func TestUnreadableWitnessIsNotTakenForAbsent(t *testing.T) {
	disk := vfs.NewMem()
	fillTable(t, disk)
	fs, on := faulty(disk, ".sst", isRead)
	s := openOn(t, fs)
	defer s.Close()
	record := redoRecord{witness: storage.Op{Kind: storage.OpSet, Key: tableKey(0)}}
	on.Store(true)
	_, err := s.ingest.redo.missingOps([][]byte{record.encode()}, nil)
	on.Store(false)
	if !errors.Is(err, errDisk) {
		t.Errorf("got %v, want the disk's error", err)
	}
}
