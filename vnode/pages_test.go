package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A pager asks for the page after a key, which is empty for the first page. It returns the keys of the page.
type pager func(b *bench, after string, limit int) (keys []string, done bool)

func namesOf[T any](items []T, name func(T) string) (names []string) {
	for _, item := range items {
		names = append(names, name(item))
	}
	return names
}

var pagers = map[string]pager{
	"List": func(b *bench, after string, limit int) ([]string, bool) {
		a := b.do(replica.List{Type: "default", Bucket: "b", Started: after != "", After: after, Limit: limit}).(replica.ListAnswer)
		return namesOf(a.Entries, func(e replica.ListEntry) string { return e.Name }), a.Done
	},
	"Parts": func(b *bench, after string, limit int) ([]string, bool) {
		a := b.do(replica.Parts{Key: testKey("k"), After: after, Limit: limit}).(replica.PartsAnswer)
		return a.Names, a.Done
	},
	"ScanHeads": func(b *bench, after string, limit int) ([]string, bool) {
		a := b.do(replica.ScanHeads{Class: 3, Started: after != "", After: testKey(after), Limit: limit}).(replica.ScanHeadsAnswer)
		return namesOf(a.Keys, func(k replica.Key) string { return k.Key }), a.Done
	},
	"ScanObjects": func(b *bench, after string, _ int) ([]string, bool) {
		a := b.do(replica.ScanObjects{Started: after != "", After: testKey(after)}).(replica.ScanObjectsAnswer)
		return namesOf(a.Items, func(i replica.Item) string { return i.Key.Key }), a.Done
	},
	"Hints": func(b *bench, after string, limit int) ([]string, bool) {
		a := b.do(hinted{replica.Hints{Slot: 1, Started: after != "", After: testKey(after), Limit: limit}}).(replica.HintsAnswer)
		return namesOf(a.Hints, func(h replica.Hint) string { return h.Item.Key.Key }), a.Done
	},
}

// TestPages reads five keys with each kind of request and each kind of limit.
func TestPages(t *testing.T) {
	const singly, inPairs = "[[k0] [k1] [k2] [k3] [k4]]", "[[k0 k1] [k2 k3] [k4]]"
	for _, c := range []struct {
		limit, answerBytes int
		want, ignoredBy    string
	}{{0, 9999, inPairs, ""}, {3, 9999, inPairs, ""}, {1, 9999, singly, "ScanObjects"}, {0, 1, singly, "List"}} {
		b := newOwner(t)
		b.config.AnswerEntries, b.config.AnswerBytes = 2, c.answerBytes
		b.crash()
		for i := range 5 {
			b.do(set(fmt.Sprint("k", i), "v"))
			b.do(hinted{set(fmt.Sprint("k", i), "v")})
		}
		for name, next := range pagers {
			var pages [][]string
			for after, done := "", false; !done && len(pages) < 9; {
				var page []string
				page, done = next(b, after, c.limit)
				pages, after = append(pages, page), page[len(page)-1]
			}
			if name != c.ignoredBy {
				b.equal(name, pages, c.want)
			}
		}
	}
}

// TestPagesOfIndexes pages through the Merkle tree, the reap index and the check of both.
func TestPagesOfIndexes(t *testing.T) {
	b := newOwner(t)
	for i := range 10 {
		b.do(replicated(fmt.Sprint(i), "", foreign(1)))
	}
	leaves := []uint32{0, 1, 2, 3}
	all := b.do(replica.Entries{Class: 3, Leaves: leaves}).(replica.EntriesAnswer).Entries
	for i, e := range all[:8] {
		after, last, done := testKey(fmt.Sprint(i)), testKey(fmt.Sprint(i+2)), i == 7
		b.answers(replica.Entries{Class: 3, Leaves: leaves[e.Leaf:], Started: true, After: e.Key, Limit: 2}, replica.EntriesAnswer{Entries: all[i+1 : i+3], More: !done})
		b.answers(replica.Reap{Started: true, After: after, Limit: 2}, replica.ReapAnswer{Kept: 2, Last: last, Done: done})
		b.checks(replica.CheckTree{Started: true, After: after, Limit: 2}, replica.CheckAnswer{Checked: 2, Last: last, Done: done})
	}
	b.answers(replica.ScanHeads{Class: 4}, replica.ScanHeadsAnswer{Done: true})
}

// TestLargeValuesFillAnAnswer checks that values which are stored apart are sent, and count towards AnswerBytes.
func TestLargeValuesFillAnAnswer(t *testing.T) {
	b := newOwner(t)
	b.config.AnswerBytes = len(largeValue)
	b.crash()
	first, second := replicated("k1", largeValue, foreign(1)), replicated("k2", largeValue, foreign(2))
	b.do(storeBoth(first, second))
	b.answers(replica.Fetch{Keys: []replica.Key{first.Key, second.Key}}, replica.FetchAnswer{Objects: [][]byte{first.Object}})
	b.answers(replica.ScanObjects{}, replica.ScanObjectsAnswer{Items: transferOf(0, first).Items, Last: first.Key, Keys: 2})
	b.answers(replica.Parts{Key: testKey("k")}, replica.PartsAnswer{Names: []string{"k1"}, Objects: [][]byte{first.Object}})
	o, _ := causal.DecodeObject(first.Object)
	b.answers(replica.Heads{Keys: []replica.Key{first.Key, testKey("none")}}, replica.HeadsAnswer{Heads: []replica.Head{{Object: o.Header()}, {}}})
	b.equal("head of a part", b.do(replica.Parts{Key: first.Key, Heads: true}).(replica.PartsAnswer).Objects[0], causal.AppendObject(nil, o.Header()))
	b.equal("all heads fit", b.do(replica.Parts{Key: testKey("k"), Heads: true}).(replica.PartsAnswer).Done, true)
}

// TestAnswerBytesAddUp allows exactly two of three objects in an answer.
func TestAnswerBytesAddUp(t *testing.T) {
	b := newOwner(t)
	var fetch replica.Fetch
	for _, key := range []string{"a", "b", "c"} {
		m := replicated(key, "v", foreign(1))
		b.do(m)
		b.do(hinted{m})
		fetch.Keys, b.config.AnswerBytes = append(fetch.Keys, m.Key), 2*len(m.Object)
	}
	b.crash()
	b.equal("objects", len(b.do(fetch).(replica.FetchAnswer).Objects), 2)
	b.equal("hints", len(b.hints(0, 1).Hints), 2)
}
