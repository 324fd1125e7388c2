package pebblestore

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// stalledRewritesFS blocks the rewrites of blob files until resume is closed.
type stalledRewritesFS struct {
	vfs.FS
	resume chan struct{}
}

func (fs stalledRewritesFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == blobRewriteWrites {
		<-fs.resume
	}
	return fs.FS.Create(name, category)
}

func TestCompactionsCopyValuesOnlyAfterRewritesCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = blobDepthMax + 20
		fs := stalledRewritesFS{FS: vfs.NewMem(), resume: make(chan struct{})}
		s := newBlobStore(t, fs)
		s.options.MemtableBytes = 64 << 10
		s.reopen()
		// Each flush adds one key and overwrites key 0, so half of each blob file becomes garbage.
		for key := 1; key <= files; key++ {
			s.write(0, key+1, key, blobValueBytes)
			s.flush()
		}
		if n := s.db.Metrics().BlobFiles.LiveCount; n != files {
			t.Errorf("while rewrites were stalled, compactions merged %d blob files into %d", files, n)
		}
		close(fs.resume)
		synctest.Wait()
		for range 10 {
			s.write(0, 1, 1, blobValueBytes)
			s.flush()
		}
		if n := s.db.Metrics().BlobFiles.LiveCount; n > 10 {
			t.Errorf("%d blob files are left after the rewrites have caught up", n)
		}
		s.check()
	})
}

func TestBusyCompactionsDoNotStarveRewrites(t *testing.T) {
	for _, c := range []struct {
		running, urgent int64
		want            uint64
	}{
		{running: 1, want: 10},
		{running: 2, want: 10},
		{running: 1, urgent: 1, want: 10},
		{running: 2, urgent: 1, want: 15}, // a nearly full disk gets only one extra compaction
	} {
		if stored := valuesAfterOverwrites(t, c.running, c.urgent); stored != c.want {
			t.Errorf("%+v: blob files hold %d values", c, stored)
		}
	}
}

// valuesAfterOverwrites writes 10 keys, overwrites 5, and returns how many values the blob files
// keep. The given numbers of compactions and of urgent calls of Reclaim never end.
func valuesAfterOverwrites(t *testing.T, running, urgent int64) (stored uint64) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		var rewrites blobRewriteController
		rewrites.urgent.Store(urgent)
		scheduler := new(compactionScheduler)
		o := &pebble.Options{FS: vfs.NewMem(), FormatMajorVersion: format, EventListener: new(pebble.EventListener)}
		o.Experimental.CompactionScheduler = scheduler
		setValueSeparation(o, true, &rewrites)
		// After the first compaction, Pebble's only slot stays taken, as under a steady backlog.
		takeSlot := sync.OnceFunc(func() { scheduler.running.Add(running) })
		o.EventListener.CompactionEnd = func(pebble.CompactionInfo) { takeSlot() }
		db, err := pebble.Open(testDir, o)
		must(err)
		defer func() { must(db.Close()) }()
		rewrites.isAllowed.Store(true)

		for _, keys := range []int{10, 5} {
			for key := range keys {
				must(db.Set(blobKey(key), make([]byte, blobValueBytes), nil))
			}
			must(db.Flush())
		}
		synctest.Wait()
		stored = db.Metrics().BlobFiles.ValueSize / blobValueBytes
	})
	return stored
}
