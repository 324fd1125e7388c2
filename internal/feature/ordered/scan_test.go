package ordered_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode"
)

var (
	value     = causal.Sibling{Value: []byte(`{"n":1}`)}
	expired   = causal.Sibling{Value: value.Value, Expiry: now.UnixMilli()}
	tombstone = causal.Sibling{Tombstone: true}
)

func typeOf(kind string) replica.BucketType {
	t := replica.NewBucketType("t", 2)
	switch kind {
	case "strict":
		t = replica.NewStrictBucketType("t", 2)
	case "set":
		t.Data.Kind = crdt.Set
	case "query":
		t.Indexes = "n"
	}
	return t
}

func withReaders() vnode.Config {
	config := vnode.DefaultConfig()
	config.FetchesMax = 64
	return config
}

func always() bool { return true }

// A page of a client goes on for half a second. Here it ends after two rounds, of which the first is short.
func TestFirstKeysBehindTombstonesComeWithinThreePages(t *testing.T) {
	const dead = 100_000
	for name, tc := range map[string]struct {
		kind      string
		dead      causal.Sibling
		isOrdered bool
	}{
		"deleted":         {"plain", tombstone, false},
		"strict":          {"strict", tombstone, false},
		"expired":         {"plain", expired, false},
		"ordered strict":  {"strict", tombstone, true},
		"ordered expired": {"plain", expired, true},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.isOrdered && testing.Short() {
				t.Skip("building the index takes seconds")
			}
			of := typeOf(tc.kind)
			of.Ordered = tc.isOrdered
			c := newCluster(t, of, 256)
			o := c.write(2, tc.dead)
			for i := range dead + 20 {
				if i == dead {
					o = c.write(1, value)
				}
				c.store(fmt.Sprintf("job-%06d", i), o, o)
			}
			c.start(withReaders(), always)
			var found []ordered.Entry
			for pages, position := 0, ""; len(found) < 10; pages++ {
				if pages == 3 {
					t.Fatalf("three pages have %d keys, and end at %q", len(found), position)
				}
				l := c.listing(ordered.Query{}, position)
				for rounds := 0; rounds < 2 && len(found) < 10; rounds++ {
					found = append(found, c.round(l, 10-len(found))...)
				}
				if pages == 0 && len(found) > 0 && tc.kind == "strict" {
					t.Error("one answer had all tombstones, whatever their size")
				}
				position = l.Position()
			}
			for i, e := range found {
				if e.Key != fmt.Sprintf("job-%06d", dead+i) || e.MustRead {
					t.Fatalf("entry %d is %+v", i, e)
				}
			}
		})
	}
}

// However partitions are divided and pages are cut, a listing has each key with a value once and in
// its place. It asks for a read (marked "?") only where the owners' records leave doubt.
func TestListingAgreesWithTheRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		kind := rapid.SampledFrom([]string{"plain", "strict", "set", "query"}).Draw(t, "kind")
		of := typeOf(kind)
		of.Ordered = rapid.Bool().Draw(t, "ordered")
		of.Separator = rapid.SampledFrom([]string{"", "/"}).Draw(t, "separator")
		q := ordered.Query{
			Reverse: rapid.Bool().Draw(t, "reverse"),
			Keys:    rapid.SampledFrom([]replica.KeyRange{{}, {From: "0/3", To: "2/5"}, replica.PrefixRange("1/")}).Draw(t, "keys"),
		}
		if kind == "query" {
			q.Index, q.Where = "n", term.OneOf([]string{"1"})
		}
		c := newCluster(t, of, rapid.SampledFrom([]int{8, 32}).Draw(t, "partitions"))
		var want []string
		for i := range 40 {
			key := fmt.Sprintf("%d/%d", i/10, i%10)
			if mark := c.storeRandom(t, key); mark != "" && q.Keys.Contains(key) {
				want = append(want, key+mark)
			}
		}
		config := withReaders()
		config.Of = rapid.IntRange(1, 3).Draw(t, "executors")
		config.AnswerEntries = rapid.SampledFrom([]int{1, 3, 1000}).Draw(t, "entries")
		config.AnswerBytes = rapid.SampledFrom([]int{50, 1 << 20}).Draw(t, "bytes")
		config.CacheBytes, config.VersionBytes = 1<<20, 1<<19
		c.start(config, func() bool { return kind == "query" || rapid.Bool().Draw(t, "built") })

		var got []string
		for l, rounds := c.listing(q, ""), 0; !l.IsDone() && rounds < 5000; rounds++ {
			if rapid.Bool().Draw(t, "new page") {
				l = c.listing(q, l.Position())
			}
			for _, e := range c.round(l, rapid.IntRange(1, 12).Draw(t, "wanted")) {
				got = append(got, e.Key+map[bool]string{false: "!", true: "?"}[e.MustRead])
			}
		}
		if q.Reverse {
			slices.Reverse(got)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("\n got %v\nwant %v", got, want)
		}
	})
}

// storeRandom stores records for a key, and returns its mark in a listing, or "" if it is left out.
func (c *cluster) storeRandom(t *rapid.T, key string) string {
	live, deleted := c.write(1, value), c.write(2, tombstone)
	ifStrict := map[bool]string{true: "?"}[c.of.Linearizable]
	type records struct {
		a, b causal.Object
		mark string
	}
	cases := []records{
		{live, live, "!"},
		{deleted, deleted, ""},
		{c.write(1, expired), c.write(1, expired), ifStrict},
		{},
		{live, deleted, "?"},
		{deleted, live, "?"},
		{b: live, mark: "?"},
		{live, c.write(3, value), "?"},
		{deleted, c.write(3, tombstone), ifStrict},
		{deleted, deleted.WithVote(false), ifStrict},
	}
	r := cases[rapid.IntRange(0, len(cases)-1).Draw(t, "records")]
	if c.of.Data.Kind == crdt.None {
		c.store(key, r.a, r.b)
		return r.mark
	}
	prefix := string(crdt.AppendObject(nil, key))
	for i := range rapid.SampledFrom([]int{1, 20}).Draw(t, "parts") {
		c.store(fmt.Sprint(prefix, "a", i), deleted, deleted)
		c.store(fmt.Sprint(prefix, "b", i), r.a, r.b)
	}
	return r.mark
}
