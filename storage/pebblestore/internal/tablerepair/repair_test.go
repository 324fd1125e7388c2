package tablerepair

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/ringd/ringd/storage"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func key(i int) []byte { return fmt.Appendf(nil, "k%06d", i) }

// newTable returns a table with one uncompressed block for each key. Its values are zeros.
func newTable(t *testing.T, keys int) ([]byte, *sstable.Layout, *pebble.Options) {
	o := new(pebble.Options)
	o.Levels[0].BlockSize = 1
	o.Levels[0].IndexBlockSize = 4 << 10
	o.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	o.EnsureDefaults()
	out := new(objstorage.MemObj)
	w := sstable.NewWriter(out, o.MakeWriterOptions(0, format))
	for i := range keys {
		must(t, w.Set(key(i), make([]byte, 20)))
	}
	must(t, w.Close())
	r, err := sstable.NewMemReader(out.Data(), o.MakeReaderOptions())
	must(t, err)
	layout, err := r.Layout()
	must(t, err, r.Close())
	return out.Data(), layout, o
}

func keysIn(t *testing.T, file []byte, o *pebble.Options) (keys [][]byte) {
	r, err := sstable.NewMemReader(file, o.MakeReaderOptions())
	must(t, err)
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	must(t, err)
	for kv := it.First(); kv != nil; kv = it.Next() {
		keys = append(keys, bytes.Clone(kv.K.UserKey))
	}
	must(t, it.Close(), r.Close())
	return keys
}

// If the repair searched the rest of the file for each lost block, this test would take over ten minutes.
func TestRepairOfManyLostBlocks(t *testing.T) {
	const keys = 50_000
	file, layout, o := newTable(t, keys)
	for _, b := range layout.Data[1 : keys-1] {
		file[b.Offset+b.Length-1] ^= 1 // the block still begins like one
	}
	for _, size := range []int{len(file), len(file) - 1} { // with the index, and without
		repaired, lost, err := Repair(file[:size], len(file), Identity{}, o)
		must(t, err)
		left := keysIn(t, repaired, o)
		if !slices.EqualFunc(left, [][]byte{key(0), key(keys - 1)}, bytes.Equal) {
			t.Errorf("left are %q", left)
		}
		if len(lost) != 1 || !lost[0].Contains(key(1)) || !lost[0].Contains(key(keys-2)) {
			t.Errorf("lost are %q", lost)
		}
	}
}

func TestRepairKeepsNothingOfAnotherTable(t *testing.T) {
	file, _, o := newTable(t, 100)
	for name, c := range map[string]struct {
		file []byte
		size int
		id   Identity
	}{
		"size":             {file, len(file) + 1, Identity{}},
		"keys":             {file[:len(file)/2], len(file), Identity{Keys: &storage.Range{Lower: key(0), Upper: key(9)}}},
		"sequence numbers": {file, len(file), Identity{Oldest: 10, Newest: 20}},
	} {
		repaired, lost, err := Repair(c.file, c.size, c.id, o)
		must(t, err)
		if left := keysIn(t, repaired, o); len(left) > 0 || len(lost) != 1 || !lost[0].Contains(key(0)) {
			t.Errorf("other %s: left are %q, and lost are %q", name, left, lost)
		}
	}
}

func TestIntactTableThatWouldGrowIsKept(t *testing.T) {
	file, _, o := newTable(t, 100)
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.Levels[0].IndexBlockSize = 1
	repaired, lost, err := Repair(file, len(file), Identity{}, o)
	must(t, err)
	if !bytes.Equal(repaired, file) || len(lost) > 0 {
		t.Errorf("the table has changed, and lost are %q", lost)
	}
}

func TestRangeKeysAreNotTakenForLostRangeDeletions(t *testing.T) {
	o := new(pebble.Options)
	o.EnsureDefaults()
	out := new(objstorage.MemObj)
	w := sstable.NewWriter(out, o.MakeWriterOptions(0, format))
	must(t, w.Set(key(1), nil), w.DeleteRange(key(2), key(3)), w.RangeKeyDelete(key(0), key(9)), w.Close())
	file := out.Data()
	r, err := sstable.NewMemReader(file, o.MakeReaderOptions())
	must(t, err)
	layout, err := r.Layout()
	must(t, err, r.Close())
	file[layout.RangeDel.Offset+layout.RangeDel.Length-1] ^= 1
	_, lost, err := Repair(file, len(file), Identity{}, o)
	must(t, err)
	if len(lost) != 1 || !lost[0].Contains(key(2)) {
		t.Errorf("lost are %q", lost)
	}
}
