package replica

import (
	"fmt"
	"io"
	"reflect"
	"testing"

	"github.com/ringd/ringd/replica/causal"
)

// TestPartsOfWrite checks that all parts of a write share its request and limits, and that the condition
// applies to the first part only.
func TestPartsOfWrite(t *testing.T) {
	id, held := causal.RequestID{1}, make([]causal.Object, 3)
	var want []Coordinate
	for i, key := range []string{"a", "b", "c"} {
		held[i].Siblings = make([]causal.Sibling, i)
		want = append(want, Coordinate{
			Write: Write{Key: Key{Key: key}, Expiry: int64(i), Request: id, Once: true}, SiblingsMax: 5, HeldByOthers: held[i : i+1],
		})
	}
	want[0].Conditional, want[0].Known = true, []byte("known")
	whole := want[0]
	whole.HeldByOthers, whole.Write.Also = held, []Write{{Key: Key{Key: "b"}, Expiry: 1}, {Key: Key{Key: "c"}, Expiry: 2}}
	var got []Coordinate
	for i := range whole.Write.Parts() {
		got = append(got, whole.Part(i))
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// TestOnlyDeletes checks that a value in any part makes a write more than a deletion.
func TestOnlyDeletes(t *testing.T) {
	for bits := range 8 {
		w := Write{Delete: bits&1 != 0, Also: []Write{{Delete: bits&2 != 0}, {Delete: bits&4 != 0}}}
		if got := w.OnlyDeletes(); got != (bits == 7) {
			t.Errorf("deletions %03b: got %v", bits, got)
		}
	}
}

// TestSizeOf checks that tombstones and values that are kept apart count.
func TestSizeOf(t *testing.T) {
	o := causal.Object{Siblings: []causal.Sibling{{Value: []byte("ab"), ValueSize: 2}, {Apart: true, ValueSize: 5000}, {Tombstone: true}}}
	if got, want := SizeOf(o), (Size{Siblings: 3, Bytes: 5002}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestLeaves pins the shape of Merkle trees, on which all releases have to agree.
func TestLeaves(t *testing.T) {
	if got := Leaves(256); got != 4096 {
		t.Errorf("256 partitions have %d leaves each, want 4096", got)
	}
	for leaves, want := range map[uint32]uint32{1: 1, 64: 1, 65: 2, 4096: 64} {
		if got := (LeafRange{From: 100, To: 100 + leaves}).Part(); got != want {
			t.Errorf("%d leaves are cut into parts of %d, want %d", leaves, got, want)
		}
	}
}

// TestErrors checks the kind and the text of errors, also of wrapped ones.
func TestErrors(t *testing.T) {
	for _, c := range []struct {
		err  error
		kind Kind
		text string
	}{
		{io.EOF, KindInternal, "EOF"},
		{fmt.Errorf("reading: %w", Errorf(KindStorage, "disk %d", 2)), KindStorage, "reading: disk 2"},
		{&Error{Kind: KindUnavailable, Needed: 1}, KindUnavailable, "unavailable (needed answers from 1 of the owners, got 0)"},
		{&Error{Kind: KindUnknown, MaybeApplied: true}, KindUnknown, "outcome unknown; it may have been applied"},
		{&Error{Kind: 14}, 14, "kind 14"},
		{TooLarge(9, 8), KindInvalid, "answer: has 9 bytes, but one answer can carry only 8: ask for it in parts, or without the values"},
	} {
		if KindOf(c.err) != c.kind || c.err.Error() != c.text {
			t.Errorf("got %q (%v), want %q (%v)", c.err, KindOf(c.err), c.text, c.kind)
		}
	}
}
