package pebblestore

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestMeasureBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBlobStore(t, vfs.NewMem())
		s.write(0, 2000, 2, blobValueBytes)
		s.flush()
		for _, values := range []int{0, 3, 900} { // the last is estimated, from compressed files
			got, err := s.MeasureBytes(blobKey(1), blobKey(2*values+2))
			if want := int64(values * blobValueBytes); err != nil || got < want*2/3 || got > want*12/10 {
				t.Errorf("%d values: got %d bytes and %v, want about %d", values, got, err, want)
			}
		}
	})
}
