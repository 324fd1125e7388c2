package memberindex_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/internal/memberindex"
)

func TestStoredFormat(t *testing.T) {
	s := memberindex.Share{Type: "t", Index: "i", Partition: 0x102, Generation: 0x3040506}
	for want, got := range map[string][]byte{
		"ot\x00\x01i\x00\x01b\x00\x01k\x00\x01\x01\x02\x03\x04\x05\x06":      s.AppendKey(nil, "b", "k"),
		"o\x00\x01retired\x00\x01t\x00\x01i\x00\x01\x01\x02\x03\x04\x05\x06": s.RetiredKey(),
		"o\x00\x01status\x00\x01\x01\x02\x00\x00\x00\x00":                    memberindex.StatusKey(s.Partition),
	} {
		if string(got) != want || memberindex.PartitionOf(got) != s.Partition {
			t.Errorf("got %q in partition %d, want %q", got, memberindex.PartitionOf(got), want)
		}
	}
}

// The partition and the generation that follow a name must affect neither order nor bounds.
func TestScanHasTheOrderOfNames(t *testing.T) {
	names := []string{"\x00", "a", "a\x00", "a\x00\x01", "a\x01", "a\xff", "\xff"}
	disk, b := simstore.New(), new(storage.Batch)
	for i, name := range names {
		s := memberindex.Share{Type: "t", Partition: ring.PartitionID(ring.PartitionsMax - 1 - i), Generation: 1<<32 - 1}
		for _, bucket := range []string{"a", "b", "b\x00"} {
			b.Set(s.AppendKey(nil, bucket, name), nil)
		}
	}
	if _, err := disk.Apply(b); err != nil {
		t.Fatal(err)
	}
	for i, from := range names {
		for j, to := range slices.Concat(names[i:], []string{""}) {
			var got []string
			m := replica.Range{Type: "t", Bucket: "b", Keys: replica.KeyRange{From: from, To: to}}
			err := memberindex.Scan(disk.Scan, &m, func(e memberindex.Entry) bool {
				got = append(got, string(e.Name))
				return true
			})
			if err != nil || !slices.Equal(got, names[i:i+j]) {
				t.Errorf("%q: got %q, %v", m.Keys, got, err)
			}
		}
	}
}
