package pebblestore

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestReclaimValues(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const keys = 200
			s := newBlobStore(t, vfs.NewMem())
			reclaim := func() (hasWorked bool) {
				before := s.Metrics()
				s.must(s.ReclaimValues(t.Context(), unpaced))
				synctest.Wait()
				return s.Metrics().Flushes > before.Flushes || s.Metrics().Compactions > before.Compactions
			}
			s.write(0, keys, 1, blobValueBytes)
			s.write(0, keys, 40, 100*blobValueBytes) // five values have most of the bytes
			s.purge()
			full := s.blobBytes()
			s.write(1, 2, 1, 0)
			if reclaim() {
				t.Error("one deletion causes a compaction")
			}
			s.write(0, keys, 40, 0)
			if restarts {
				s.reopen()
			}
			reclaim()
			if left := s.blobBytes(); left > full/3 {
				t.Errorf("%d of %d bytes are left", left, full)
			}
			s.write(2, 3, 1, blobValueBytes)
			if reclaim() {
				t.Error("the same deletions cause another compaction")
			}
			s.check()
		})
	}
}
