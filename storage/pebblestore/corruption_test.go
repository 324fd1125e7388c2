package pebblestore

import (
	"errors"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

func TestNoWrongBitChangesTheLostRanges(t *testing.T) {
	lost := storage.Range{Lower: []byte("from"), Upper: []byte("to")}
	d := &corruptionList{fs: vfs.Default, dir: t.TempDir()}
	if err := d.recordLost([]storage.Range{lost}); err != nil {
		t.Fatal(err)
	}
	intact, err := os.ReadFile(d.path(corruptionFile))
	if err != nil {
		t.Fatal(err)
	}
	d = &corruptionList{fs: vfs.NewMem()}
	for bit := range 8 * len(intact) {
		wrong := slices.Clone(intact)
		wrong[bit/8] ^= 1 << (bit % 8)
		if err := d.replace(corruptionFile, wrong); err != nil {
			t.Fatal(err)
		}
		read, err := readCorruptionList(d.fs, d.dir)
		if !errors.Is(err, storage.ErrCorrupt) && !reflect.DeepEqual(read.entries[0].Range, lost) {
			t.Fatalf("%s is accepted", wrong)
		}
	}
}
