package request

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"pgregory.net/rapid"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// indexed is a member whose bucket types have one bucket, with the index n. Its partitions send at most two records at a time.
type indexed struct {
	*instantMember
	values map[string]map[string]string // by bucket type and key
	reads  atomic.Int64                 // of partitions
	broken string                       // the bucket type whose reads fail
}

func newIndexed(types ...string) *indexed {
	m := &indexed{instantMember: newInstant(), values: map[string]map[string]string{}}
	for _, name := range append(types, replica.DefaultBucketType) {
		t := replica.NewBucketType(name, 1)
		t.Indexes, t.Time = "n", time.Minute
		m.state.BucketTypes[name], m.values[name] = t, map[string]string{}
	}
	return m
}

// objectOfLines returns an object with a sibling for each line.
func objectOfLines(text string) causal.Object {
	var siblings []causal.Sibling
	for line := range strings.SplitSeq(text, "\n") {
		siblings = append(siblings, causal.Sibling{Value: []byte(line)})
	}
	return objectOf(siblings...)
}

func (m *indexed) Get(_ context.Context, g replica.Get) (quorum.Result, error) {
	return quorum.Result{Object: objectOfLines(m.values[g.Key.Type][g.Key.Key])}, nil
}

func (m *indexed) ReadRanges(_ context.Context, partitions []ring.PartitionID, ask replica.Range, _ replica.Options) (pages []quorum.Parts, _ error) {
	if m.reads.Add(int64(len(partitions))); ask.Type == m.broken {
		return nil, replica.Errorf(replica.KindUnavailable, "broken")
	}
	all := map[ring.PartitionID][]quorum.Part{}
	for key, value := range m.values[ask.Type] {
		o, names := objectOfLines(value), []string{key}
		if ask.Index != "" {
			names = nil
			for _, code := range term.ValuesOf(o.Siblings).Codes(ask.Index) {
				names = append(names, code.Entry(key))
			}
		}
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return !ask.Keys.Contains(name) }) {
			p := ring.PartitionID(key[len(key)-1] % 3)
			all[p] = append(all[p], quorum.Part{Name: name, Object: o})
		}
	}
	for _, p := range partitions {
		parts := slices.SortedFunc(slices.Values(all[p]), func(a, b quorum.Part) int { return strings.Compare(a.Name, b.Name) })
		if ask.Reverse {
			slices.Reverse(parts)
		}
		n := min(len(parts), ask.Limit, 2)
		page := quorum.Parts{Parts: parts[:n], Done: n == len(parts)}
		if n > 0 {
			page.First, page.Through = parts[0].Name, parts[n-1].Name
		}
		pages = append(pages, page)
	}
	return pages, nil
}

func (m *indexed) ScanRange(ctx context.Context, ask replica.MemberScan, o replica.Options) (out quorum.Parts, _ error) {
	pages, err := m.ReadRanges(ctx, ask.Partitions, ask.Range, o)
	out.Done = true
	for _, page := range pages {
		out.Parts = append(out.Parts, page.Parts...)
		out.Done = out.Done && page.Done
	}
	slices.SortFunc(out.Parts, func(a, b quorum.Part) int { return strings.Compare(a.Name, b.Name) })
	if ask.Range.Reverse {
		slices.Reverse(out.Parts)
	}
	if n := min(ask.Range.Limit, 2); !out.Done || len(out.Parts) > n {
		out = quorum.Parts{Parts: out.Parts[:n], Through: out.Parts[n-1].Name}
	}
	return out, err
}

func anyOf(texts ...string) *ringdv1.Terms {
	terms := new(ringdv1.Terms)
	for _, text := range texts {
		terms.Equal = append(terms.Equal, []byte(text))
	}
	return terms
}

// Whatever the order of the terms, and wherever pages and counts are cut, each match comes once and in its place.
func TestQueriesForSeveralTerms(t *testing.T) {
	long := strings.Repeat("x", 300)
	// These are in the order of an index. Each has the terms of a query that match it.
	stored := [][]string{
		{`-1`, "-1"},
		{`34`, "34", "34.0"},
		{`34.0`, "34", "34.0"},
		{`"34"`, "34"},
		{`"34.0"`, "34.0"},
		{`100`, "1e2"},
		{`""`, ""},
		{`"a"`, "a"},
		{`"ab"`, "ab"},
		{`"` + long + `1"`, long + "1"},
	}
	rapid.Check(t, func(t *rapid.T) {
		m, want := newIndexed(), []string{}
		asked := rapid.SliceOfN(rapid.SampledFrom([]string{"-1", "7", "34", "34.0", "1e2", "", "a", "ab", "b", long + "1", long + "2"}), 1, 6).Draw(t, "terms")
		prefix := rapid.SampledFrom([]string{"", "k1"}).Draw(t, "prefix")
		held := map[string][]string{}
		for _, s := range stored {
			for _, i := range slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.IntRange(5, 16), 0, 8, rapid.ID).Draw(t, "keys"))) {
				key := fmt.Sprintf("k%02d", i)
				held[key] = append(held[key], s[0])
				if strings.HasPrefix(key, prefix) && slices.ContainsFunc(s[1:], func(text string) bool { return slices.Contains(asked, text) }) {
					want = append(want, key+" "+strings.Trim(s[0], `"`))
				}
			}
		}
		for key, terms := range held {
			m.values["default"][key] = `{"n":[` + strings.Join(terms, ",") + `]}`
		}
		core := New(m, nil)
		defer core.Close()
		timeout := durationpb.New(rapid.SampledFrom([]time.Duration{1, time.Minute}).Draw(t, "timeout")) // the first ends each call after one step

		find, got := &ringdv1.FindRequest{
			Bucket: []byte("b"), Index: "n", Terms: anyOf(asked...), KeyPrefix: []byte(prefix), Timeout: timeout,
			Reverse: rapid.Bool().Draw(t, "reverse"), Limit: rapid.Uint32Range(0, 4).Draw(t, "limit"),
		}, []string{}
		for pages := 0; pages == 0 || len(find.Cursor) > 0 && pages < 200; pages++ {
			page := must(core.listing.Find(t.Context(), find))
			for _, item := range page.Items {
				got = append(got, fmt.Sprintf("%s %s", item.Key, item.Term))
			}
			find.Cursor = page.Cursor
		}
		if find.Reverse {
			slices.Reverse(got)
		}
		counted := new(ringdv1.CountMatchesResponse)
		for calls := 0; counted.Matches == nil && calls < 200; calls++ {
			counted = must(core.listing.CountMatches(t.Context(), &ringdv1.CountMatchesRequest{
				Bucket: find.Bucket, Index: "n", Terms: find.Terms, KeyPrefix: find.KeyPrefix, Timeout: timeout, Cursor: counted.Cursor,
			}))
		}
		if !slices.Equal(got, want) || len(find.Cursor) > 0 || counted.Matches == nil || *counted.Matches != uint64(len(want)) {
			t.Fatalf("counted %v, and\n got %.20q\nwant %.20q", counted, got, want)
		}
	})
}

func TestEntriesBetweenTheTermsAreNotRead(t *testing.T) {
	m := newIndexed()
	for i := range 100 {
		m.values["default"][fmt.Sprint(i)] = fmt.Sprintf(`{"n":%d}`, i)
	}
	core := New(m, nil)
	defer core.Close()
	page := must(core.listing.Find(t.Context(), &ringdv1.FindRequest{Bucket: []byte("b"), Index: "n", Terms: anyOf("99", "0", "0.0")}))
	equal(t, "the reads of two terms in 8 partitions", m.reads.Swap(0), 16)
	equal(t, "the matches", len(page.Items), 2)
	must(core.listing.CountMatches(t.Context(), &ringdv1.CountMatchesRequest{Bucket: []byte("b"), Index: "n", Terms: anyOf("99", "0")}))
	equal(t, "the reads of their count", m.reads.Swap(0), 16)
}

func TestCursorOfTheLastReleaseIsTaken(t *testing.T) {
	m := newIndexed("shop")
	m.values["shop"] = map[string]string{"k1": `{"n":1}`, "k2": `{"n":1}`}
	core := New(m, nil)
	defer core.Close()
	afterK1 := must(base64.RawURLEncoding.DecodeString("AQAAAABToJwJKZfa2wBugYCAgIExAW4xAAFrMQA"))
	page := must(core.listing.Query(t.Context(), &ringdv1.QueryRequest{
		BucketType: "shop", Bucket: []byte("t"), Index: "n", From: []byte("1"), To: []byte("9"), Cursor: afterK1,
	}))
	equal(t, "the matches that are left", len(page.Items), 1)
}

// lister may do everything, except in the bucket type hidden.
type lister struct {
	checks.ProgramCaller
	hidden string
}

func (l lister) May(n account.Need) bool { return n.Range.Type != l.hidden }

func TestNotesTellNothingThatGrantsHide(t *testing.T) {
	m := newIndexed("open", "secret", "broken")
	for _, name := range []string{"open", "secret", "broken"} {
		m.values[name]["k"] = "v"
	}
	m.broken = "broken"
	core := New(m, nil)
	defer core.Close()
	notes := func(hidden string) []string {
		return must(core.listing.ExplainBucket(WithCaller(t.Context(), lister{hidden: hidden}), &ringdv1.ExplainBucketRequest{Bucket: []byte("b")})).Notes
	}
	const note = `the bucket "b" has no keys in the bucket type "default", but it has in "open"`
	equal(t, "with all grants", notes(""), []string{note + `, "secret"`})
	equal(t, "without the other type", notes("secret"), []string{note})
	equal(t, "without a grant to list the bucket", notes("default"), nil)
}

func TestNotesStayCheap(t *testing.T) {
	var types []string
	for i := range 1000 {
		types = append(types, fmt.Sprint("t", i))
	}
	m := newIndexed(types...)
	core := New(m, nil)
	defer core.Close()
	poll := func(times int, bucket func(int) string) (extraReads int64) {
		for i := range times {
			must(core.listing.ListRange(t.Context(), &ringdv1.ListRangeRequest{Bucket: []byte(bucket(i))}))
		}
		return m.reads.Swap(0) - int64(8*times)
	}
	same := func(int) string { return "b" }
	if n := poll(1, same); n > 6000 {
		t.Errorf("among 1,000 bucket types, a note costs %d reads", n)
	}
	m.state.BucketTypes = map[string]replica.BucketType{"default": m.state.BucketTypes["default"]}
	if n := poll(1000, same); n > 8*15 {
		t.Errorf("1,000 polls of an empty range cost %d further reads", n)
	}
	if n := poll(1000, func(i int) string { return fmt.Sprint(i) }); n > 8*200 {
		t.Errorf("ranges of 1,000 empty buckets cost %d further reads", n)
	}
}
