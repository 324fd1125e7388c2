package vnode_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// TestFind finds everything that vnodes stored of a partition: objects, those with values that are stored apart, and the
// hints of all slots. Damaged objects are named.
func TestFind(t *testing.T) {
	b := newBench(t)
	b.owners = []ring.MemberID{self, other, {15: 3}}
	b.start(1, true)
	large := strings.Repeat("v", 100)
	elsewhere := put("w", "elsewhere", "v", nil)
	elsewhere.Envelope.Partition = partition + 1
	b.step(put("w", "bad", "v", nil), put("w", "inline", "v", nil), put("w", "large", large, nil), put("w", "lost value", large, nil), elsewhere)
	d := causal.Dot{Actor: 7, Counter: 1}
	hint := causal.Object{Context: causal.Vector{}.With(d), Siblings: []causal.Sibling{{Dot: d, Value: []byte("v"), ValueSize: 1}}}
	for _, slot := range []int{0, 2} {
		r := request("h", replica.Store{Key: testKey("hint"), Slot: slot, Object: causal.AppendObject(nil, hint)})
		r.Envelope.Fallback = true
		b.step(r)
	}
	corruption := new(storage.Batch)
	corruption.Set(storage.AppendDataKey(nil, uint32(partition), []byte("default"), []byte("b"), []byte("bad")), []byte("nonsense"))
	lower, upper := storage.ValueRange(uint32(partition), []byte("default"), []byte("b"), []byte("lost value"))
	corruption.DeleteRange(lower, upper)
	if _, err := b.disk.Apply(corruption); err != nil {
		t.Fatal(err)
	}

	var got []string
	err := vnode.Find(b.disk, partition, 3, func(f vnode.Found) bool {
		switch {
		case errors.Is(f.Err, storage.ErrNotFound):
			t.Errorf("%s is damaged, and not missing: %v", f.Item.Key.Key, f.Err)
		case f.Err != nil:
			got = append(got, f.Item.Key.Key+" is damaged")
		default:
			o, err := causal.DecodeObject(f.Item.Object)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprintf("%s has %d bytes", f.Item.Key.Key, len(o.Siblings[0].Value)))
		}
		return true
	})
	want := []string{"bad is damaged", "inline has 1 bytes", "large has 100 bytes", "lost value is damaged", "hint has 1 bytes", "hint has 1 bytes"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("found %q, %v", got, err)
	}
	n := 0
	if err := vnode.Find(b.disk, partition, 3, func(vnode.Found) bool { n++; return n < 5 }); err != nil || n != 5 {
		t.Errorf("it went on to %d, %v", n, err)
	}
}
