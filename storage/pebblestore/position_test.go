package pebblestore

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

func TestPositionCountsOnlySyncedWrites(t *testing.T) {
	disk := vfs.NewCrashableMem()
	s := openOn(t, disk)
	for i := range 20 {
		before, snapshot := s.Position(), disk.CrashClone(vfs.CrashCloneCfg{})
		b := new(storage.Batch)
		b.Set(fmt.Append(nil, "key", i), []byte("value"))
		commit, err := s.Apply(b)
		if err != nil || s.Position() != before {
			t.Fatalf("before the sync, the position has gone from %d to %d: %v", before, s.Position(), err)
		}
		if err := commit.Wait(); err != nil {
			t.Fatal(err)
		}
		if i%5 == 0 {
			if err := s.EmptyLogs(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		rolledBack, crashed := openOn(t, snapshot), openOn(t, disk.CrashClone(vfs.CrashCloneCfg{}))
		if rolledBack.FoundAt() >= s.Position() || crashed.FoundAt() < s.Position() {
			t.Errorf("the position is %d, a snapshot is found at %d, and the disk after a power loss at %d",
				s.Position(), rolledBack.FoundAt(), crashed.FoundAt())
		}
	}
}
