package request

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"pgregory.net/rapid"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// fieldTerm is a text or a number in a document.
type fieldTerm struct {
	text     string
	isNumber bool
}

// number returns the value of t if it is a number or reads as one, and otherwise nil.
func (t fieldTerm) number() *big.Rat {
	if !json.Valid([]byte(t.text)) {
		return nil
	}
	n, _ := new(big.Rat).SetString(t.text)
	return n
}

func (t fieldTerm) equals(asked string) bool {
	n := fieldTerm{text: asked}.number()
	return t.text == asked || t.isNumber && n != nil && n.Cmp(t.number()) == 0
}

func (t fieldTerm) MarshalJSON() ([]byte, error) {
	if t.isNumber {
		return []byte(t.text), nil
	}
	return json.Marshal(t.text)
}

// document is one value of a key: the terms of each field. A missing field has none.
type document [][]fieldTerm

var (
	compoundFields = []string{"a", "b", "c", "d"}
	longText       = strings.Repeat("x", 300)
	numberTexts    = []string{"-2", "0", "1.1", "1.10", "9", "10", "1e1"}
	otherTexts     = []string{"", "a", "a\x00", "a\x00\x01", "a,", "ab", "01", longText[:255], longText[:256], longText + "1", longText + "2"}
)

func (d document) json() string {
	object := map[string]any{}
	for i, terms := range d {
		if len(terms) == 1 {
			object[compoundFields[i]] = terms[0]
		} else if len(terms) > 1 {
			object[compoundFields[i]] = terms
		}
	}
	return string(must(json.Marshal(object)))
}

// matches is the plain filter. It returns the tuples that match, each with its last term. Two tuples
// differ unless the index can't tell them apart.
func (d document) matches(leading []string, wants func(fieldTerm) bool) map[string]fieldTerm {
	if len(slices.DeleteFunc(slices.Clone(d), func(terms []fieldTerm) bool { return len(terms) < 2 })) > 1 {
		return nil
	}
	heads := []string{""}
	for i, asked := range leading {
		var longer []string
		for _, t := range d[i] {
			for _, head := range heads {
				if t.equals(asked) {
					longer = append(longer, fmt.Sprint(head, t.isNumber))
				}
			}
		}
		heads = longer
	}
	found := map[string]fieldTerm{}
	for _, head := range heads {
		for _, t := range d[len(leading)] {
			if wants(t) {
				found[fmt.Sprint(head, t.isNumber, t.text[:min(len(t.text), 256)])] = t
			}
		}
	}
	return found
}

// drawCondition returns a condition for the last field, the same as a filter, and whether it compares only texts.
func drawCondition(t *rapid.T, texts []string) (_ *ringdv1.Terms, wants func(fieldTerm) bool, asText bool) {
	switch rapid.IntRange(0, 4).Draw(t, "condition") {
	case 0:
		asked := rapid.SliceOfN(rapid.SampledFrom(texts), 1, 3).Draw(t, "equal")
		return anyOf(asked...), func(t fieldTerm) bool { return slices.ContainsFunc(asked, t.equals) }, false
	case 1:
		after := fieldTerm{text: rapid.SampledFrom(numberTexts).Draw(t, "after")}
		isAbove := func(t fieldTerm) bool { return t.number() != nil && t.number().Cmp(after.number()) > 0 }
		return &ringdv1.Terms{After: []byte(after.text)}, isAbove, false
	case 2:
		to := cmp.Or(rapid.SampledFrom(texts).Draw(t, "to"), "z")
		return &ringdv1.Terms{To: []byte(to), AsText: true}, func(t fieldTerm) bool { return !t.isNumber && t.text <= to }, true
	case 3:
		prefix := cmp.Or(rapid.SampledFrom(texts).Draw(t, "prefix"), "1")
		begins := func(t fieldTerm) bool { return !t.isNumber && strings.HasPrefix(t.text, prefix) }
		return &ringdv1.Terms{Prefix: []byte(prefix)}, begins, true
	}
	return nil, func(fieldTerm) bool { return true }, false
}

// compareTerms is the order of an index: numbers by value, and then texts by their first 256 bytes.
func compareTerms(a, b string, asText bool) int {
	switch x, y := (fieldTerm{text: a}).number(), (fieldTerm{text: b}).number(); {
	case asText || x == nil && y == nil:
		return strings.Compare(a[:min(len(a), 256)], b[:min(len(b), 256)])
	case x == nil:
		return 1
	case y == nil:
		return -1
	default:
		return x.Cmp(y)
	}
}

// drawTexts returns a few neighbouring texts, so that many values match, and many miss narrowly.
func drawTexts(t *rapid.T, n int) []string {
	all := slices.Concat(numberTexts, otherTexts)
	first := rapid.IntRange(0, len(all)-n).Draw(t, "first text")
	return all[first : first+n]
}

func drawDocument(t *rapid.T, texts [][]string) (d document) {
	for _, ofField := range texts {
		var terms []fieldTerm
		for range rapid.SampledFrom([]int{1, 1, 1, 1, 1, 2, 3, 0}).Draw(t, "terms") {
			text := rapid.SampledFrom(ofField).Draw(t, "text")
			terms = append(terms, fieldTerm{text, slices.Contains(numberTexts, text) && rapid.Bool().Draw(t, "is a number")})
		}
		d = append(d, terms)
	}
	return d
}

func TestCompoundQueriesEqualAPlainFilter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fields := compoundFields[:rapid.IntRange(2, 4).Draw(t, "fields")]
		var texts [][]string
		for range len(fields) - 1 {
			texts = append(texts, drawTexts(t, 2))
		}
		lastTexts := drawTexts(t, 6)
		m, stored := newIndexed(), map[string][]document{}
		for i := range 24 {
			var siblings []string
			key := fmt.Sprint("k", i)
			for range rapid.SampledFrom([]int{1, 1, 2, 3}).Draw(t, "siblings") {
				d := drawDocument(t, append(texts, lastTexts))
				stored[key] = append(stored[key], d)
				siblings = append(siblings, d.json())
			}
			m.values["default"][key] = strings.Join(siblings, "\n")
		}
		core := New(m, nil)
		defer core.Close()

		for range 8 {
			find := &ringdv1.FindRequest{
				Bucket: []byte("b"), Index: strings.Join(fields, ","), Where: map[string][]byte{},
				Reverse: rapid.Bool().Draw(t, "reverse"), Limit: rapid.Uint32Range(0, 4).Draw(t, "limit"),
				Timeout: durationpb.New(rapid.SampledFrom([]time.Duration{1, time.Minute}).Draw(t, "timeout")),
			}
			var leading []string
			for i := range texts {
				leading = append(leading, rapid.SampledFrom(texts[i]).Draw(t, "where"))
				find.Where[fields[i]] = []byte(leading[i])
			}
			terms, wants, asText := drawCondition(t, lastTexts)
			find.Terms = terms
			var want []string
			for key, siblings := range stored {
				tuples := map[string]fieldTerm{}
				for _, d := range siblings {
					maps.Copy(tuples, d.matches(leading, wants))
				}
				for _, last := range tuples {
					want = append(want, fmt.Sprintf("%s %t %.256s", key, last.isNumber, last.text))
				}
			}

			items, count := findAndCount(t, core, find)
			var got []string
			for _, item := range items {
				got = append(got, fmt.Sprintf("%s %t %.256s", item.Key, item.IsNumber, item.Term))
			}
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) || count != len(want) {
				t.Fatalf("%.300s\ncounts %d, and\n got %.20q\nwant %.20q", find, count, got, want)
			}
			inOrder := func(a, b *ringdv1.QueryResponse_Item) int {
				return compareTerms(string(a.Term), string(b.Term), asText)
			}
			if !slices.IsSortedFunc(items, inOrder) {
				t.Fatalf("%.300s\nis out of order: %.60s", find, items)
			}
		}
	})
}

// findAndCount follows all cursors of a query, and of its count. It returns the items in ascending order.
func findAndCount(t *rapid.T, core *Core, find *ringdv1.FindRequest) (items []*ringdv1.QueryResponse_Item, _ int) {
	const callsMax = 1000
	for calls := 0; calls == 0 || len(find.Cursor) > 0 && calls < callsMax; calls++ {
		page := must(core.listing.Find(t.Context(), find))
		items = append(items, page.Items...)
		find.Cursor = page.Cursor
	}
	if find.Reverse {
		slices.Reverse(items)
	}
	counted := new(ringdv1.CountMatchesResponse)
	for calls := 0; counted.Matches == nil && calls < callsMax; calls++ {
		counted = must(core.listing.CountMatches(t.Context(), &ringdv1.CountMatchesRequest{
			Bucket: find.Bucket, Index: find.Index, Where: find.Where, Terms: find.Terms, Timeout: find.Timeout, Cursor: counted.Cursor,
		}))
	}
	if len(find.Cursor) > 0 || counted.Matches == nil {
		t.Fatalf("%.300s does not end", find)
	}
	return items, int(*counted.Matches)
}

func TestWrongLeadingValuesAreRefused(t *testing.T) {
	m := newIndexed()
	m.values["default"] = map[string]string{"k1": `{"a":1,"b":1,"n":1}`, "k2": `{"a":1,"b":1,"n":2}`}
	core := New(m, nil)
	defer core.Close()
	find := func(index string, cursor []byte, pairs ...string) (*ringdv1.QueryResponse, error) {
		r := &ringdv1.FindRequest{Bucket: []byte("b"), Index: index, Where: map[string][]byte{}, Limit: 1, Cursor: cursor}
		for pair := range slices.Chunk(pairs, 2) {
			r.Where[pair[0]] = []byte(pair[1])
		}
		return core.listing.Find(t.Context(), r)
	}
	isRefused := func(words string) func(*ringdv1.QueryResponse, error) {
		return func(_ *ringdv1.QueryResponse, err error) {
			t.Helper()
			if replica.KindOf(err) != replica.KindInvalid || !strings.Contains(err.Error(), words) {
				t.Errorf("got %v, want a refusal with %q", err, words)
			}
		}
	}
	isRefused(`lacks the field "a"`)(find("a,b,n", nil))
	isRefused(`lacks the field "b"`)(find("a,b,n", nil, "a", "1"))
	isRefused(`has the field "n"`)(find("a,b,n", nil, "a", "1", "b", "1", "n", "1"))
	isRefused(`has the field "a"`)(find("n", nil, "a", "1"))
	isRefused(`lacks the field "a"`)(core.listing.Query(t.Context(), &ringdv1.QueryRequest{Bucket: []byte("b"), Index: "a,n"}))
	cursor := must(find("a,b,n", nil, "a", "1", "b", "1")).Cursor
	isRefused("another bucket, range or order")(find("a,b,n", cursor, "a", "1", "b", "2"))

	equal(t, "the notes on other values", must(find("a,b,n", nil, "a", "2", "b", "1")).Notes, nil)
	equal(t, "the notes on a mistyped field", must(find("a,B,n", nil, "a", "1", "B", "1")).Notes, []string{
		`no value of the bucket "b" has a text or a number in the field "B", but some have the field "b", which needs an index of that very name`,
	})
}
