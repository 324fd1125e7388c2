package data

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// The scenario growing_collection in tests/alarms tests the alarm and "ringctl top" with real members.

func TestSearchFindsTheLargestCollections(t *testing.T) {
	t.Parallel()
	store, err := pebblestore.Open(t.TempDir(), pebblestore.DefaultOptions())
	must(t, err)
	defer store.Close()
	var batch storage.Batch
	fill := func(bucketType, prefix string, kib int) {
		for i := range kib {
			key, value := fmt.Sprint(prefix, i), make([]byte, 1<<10)
			_, _ = rand.Read(value) // never fails
			if bucketType == "sets" {
				key = crdt.Part{Member: &crdt.Member{Name: fmt.Sprint(i)}}.Name(prefix)
			}
			batch.Set(storage.AppendDataKey(nil, 1, []byte(bucketType), []byte("b"), []byte(key)), value)
		}
	}
	for i := range 1000 {
		fill("plain", fmt.Sprintf("user%d::", i), 2)
	}
	fill("plain", "no separator", 1000)
	fill("plain", "\x00\xff::", 1200)
	fill("plain", "user50::x::", 800)
	fill("plain", "::", 400)
	fill("plain", "deleted::", 2000)
	fill("sets", "a\x00::one", 300)
	fill("sets", "a\x00::two", 300)
	fill("sets", "a", 400)
	for i := range 12 {
		fill("many", fmt.Sprint(i, "::"), 300+50*i)
	}
	must(t, errOf(store.Apply(&batch)))
	must(t, store.Reclaim(t.Context(), storage.AllRange().Lower, storage.AllRange().Upper)) // writes the tables
	var deletion storage.Batch
	deletion.DeleteRange(storage.KeysRange(1, []byte("plain"), []byte("b"), []byte("deleted::1"), []byte("e")))
	must(t, errOf(store.Apply(&deletion)))

	for name, want := range map[string][]string{
		"plain": {"\x00\xff::", "user50::", "::"},
		"sets":  {"a\x00::", "a"},
		"many":  {"11::", "10::", "9::", "8::", "7::", "6::", "5::", "4::", "3::", "2::"},
	} {
		bucketType := replica.BucketType{Name: name, Separator: "::"}
		if name == "sets" {
			bucketType.Data.Kind = crdt.Set
		}
		search := collectionSearch{store: store, limitBytes: 1 << 20}
		found, err := search.run(t.Context(), map[string]replica.BucketType{name: bucketType}, 2)
		must(t, err)
		var got []string
		for _, c := range found {
			got = append(got, c.Prefix)
		}
		equal(t, name, got, want)
	}
}

func TestSearchNeedsNoStoreWithoutASeparator(t *testing.T) {
	must(t, errOf(new(collectionSearch).run(t.Context(), map[string]replica.BucketType{"plain": {Name: "plain"}}, 8)))
}

func TestUnchangedStoreIsNotSearchedAgain(t *testing.T) {
	t.Parallel()
	node, _ := nodetest.Idle(t)
	c := NewLargeCollections(&Store{config: Config{Node: node}}, 0, 0)
	searches := func(metrics pebblestore.Metrics) bool {
		before := c.found.Load()
		c.data.storeMetrics.Store(&metrics)
		c.update(t.Context())
		return c.found.Load() != before
	}
	equal(t, "a search at the start", searches(pebblestore.Metrics{}), true)
	equal(t, "a search without a change", searches(pebblestore.Metrics{}), false)
	equal(t, "a search after a flush", searches(pebblestore.Metrics{Flushes: 1}), true)
}
