package enginetest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringd/ringd/storage"
)

// Between returns the range [lower, upper).
func Between(lower, upper string) storage.Range {
	return storage.Range{Lower: []byte(lower), Upper: []byte(upper)}
}

// Filling returns a batch that bulk-loads keys with the given prefix (see storage.Batch.Fill). Any
// further ranges are passed to Fill too. The batch is large enough for an engine to use its
// bulk-load path.
func Filling(prefix string, more ...storage.Range) *storage.Batch {
	b := new(storage.Batch)
	b.Fill(append(more, Between(prefix, prefix+"~"))...)
	for _, i := range rand.Perm(40) {
		b.Set(fmt.Appendf(nil, "%s%02d", prefix, i), bytes.Repeat([]byte{byte('A' + i)}, 64<<10))
	}
	return b
}

// testCrashAfterFill checks that a crash before the commit keeps all of a bulk load's batch or nothing,
// and never keeps it without the batch before.
func testCrashAfterFill(t *testing.T, s Subject) {
	e := open(t, s)
	states := [][]string{all(t, e)}
	filling := Filling("f")
	filling.Set([]byte("rest"), nil)
	for _, b := range []*storage.Batch{set("earlier", "1"), filling} {
		apply(t, e, b)
		states = append(states, all(t, e))
	}
	kept := all(t, closing(t, s.Crash(t, e)))
	if !slices.ContainsFunc(states, func(state []string) bool { return slices.Equal(state, kept) }) {
		t.Errorf("a crash kept %d keys, which are a part of a batch", len(kept))
	}
}

// testFill checks that marking ranges for bulk loading (storage.Batch.Fill) never changes the
// result of a batch.
func testFill(t *testing.T, s Subject) {
	for name, more := range map[string]func(*storage.Batch){
		"nothing else": func(*storage.Batch) {},
		"keys around it": func(b *storage.Batch) {
			b.Set([]byte("e"), nil)
			b.Set([]byte("f~"), nil)
			b.Delete([]byte("old"))
		},
		"a key set again": func(b *storage.Batch) { b.Set([]byte("f07"), []byte("again")) },
		"a key set anew": func(b *storage.Batch) {
			b.Delete([]byte("f77"))
			b.Set([]byte("f77"), []byte("anew"))
		},
		"a range set anew": func(b *storage.Batch) {
			b.DeleteRange([]byte("a"), []byte("f1"))
			b.Set([]byte("f0"), nil)
		},
		"ranges that overlap":  func(b *storage.Batch) { b.Fill(Between("f2", "g")); b.Set([]byte("f~~"), nil) },
		"a range without keys": func(b *storage.Batch) { b.Fill(Between("a", "b")) },
		"a small range":        func(b *storage.Batch) { b.Fill(Between("a", "b")); b.Set([]byte("a"), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			filling, plain := Filling("f"), new(storage.Batch)
			more(filling)
			for _, op := range filling.Ops() {
				switch op.Kind {
				case storage.OpSet:
					plain.Set(op.Key, op.Value)
				case storage.OpDelete:
					plain.Delete(op.Key)
				case storage.OpDeleteRange:
					plain.DeleteRange(op.Key, op.Value)
				}
			}
			e, reference := open(t, s), open(t, s)
			apply(t, e, set("old", "1", "f00", "gone", "f99", "gone"))
			apply(t, e, batch(func(b *storage.Batch) { b.DeleteRange([]byte("f"), []byte("g")) }))
			apply(t, e, set("f01", "replaced", "f015", "kept"))
			wait(t, apply(t, e, filling))
			apply(t, reference, set("old", "1", "f01", "replaced", "f015", "kept"))
			apply(t, reference, plain)
			if !slices.Equal(all(t, e), all(t, reference)) {
				t.Error("the result differs from that of the same batch without Fill")
			}
			if !slices.Equal(all(t, closing(t, s.Crash(t, e))), all(t, reference)) {
				t.Error("after a crash, the result differs from that of the same batch without Fill")
			}
		})
	}
}
