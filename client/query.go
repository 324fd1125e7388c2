package client

import (
	"context"
	"iter"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Query says which keys [Bucket.Query] finds.
type Query struct {
	// Index is the name of an index of the bucket's type. That of a compound index is its fields, such
	// as "tenant,status,created".
	Index string
	// Where has a value for each field of a compound index except the last. Each matches as by [Equal].
	Where map[string]string
	// Terms selects the index terms (the indexed values) that match, in the last field of a compound
	// index. The zero value matches all.
	Terms Terms
	// KeyPrefix limits the query to keys with this prefix. If it names a collection, the query
	// reads only one partition.
	KeyPrefix string
	// Reverse, Limit and Values are as in [Range].
	Reverse bool
	Limit   int
	Values  bool
}

// condition returns q.Where and q.Terms as members take them.
func (q Query) condition() (where map[string][]byte, _ *ringdv1.Terms, _ error) {
	if len(q.Where) > 0 && !strings.Contains(q.Index, ",") { // a member of release 0.8 would ignore it
		return nil, nil, invalid("where", "applies only to a compound index: use Terms for an index of one field")
	}
	where = make(map[string][]byte, len(q.Where))
	for field, value := range q.Where {
		where[field] = []byte(value)
	}
	terms, err := q.Terms.message()
	return where, terms, err
}

// Terms is the condition that a query places on index terms (the indexed values).
type Terms struct {
	equal                          [][]byte // nil unless the condition is Equal or OneOf
	prefix, from, to               []byte
	asText, withoutFrom, withoutTo bool
	// mistake says why a query refuses the condition. It is empty for a valid one.
	mistake string
}

// Equal matches the given string. If term parses as a number, Equal also matches numbers of the same value.
func Equal(term string) Terms { return OneOf(term) }

// OneOf is like [Equal], but matches any of 1 to 100 terms. Each term costs the members about as
// much as a separate query.
func OneOf(terms ...string) Terms {
	equal := make([][]byte, len(terms))
	for i, term := range terms {
		equal[i] = []byte(term)
	}
	return Terms{equal: equal}
}

// BeginsWith matches the texts that begin with prefix. An empty prefix is refused, because it would
// match every text.
func BeginsWith(prefix string) Terms {
	t := Terms{prefix: []byte(prefix)}
	if prefix == "" {
		t.mistake = "the prefix is empty: give BeginsWith a text, or leave Query.Terms out for all terms"
	}
	return t
}

// Between matches the terms between two bounds, both included. If the bounds parse as numbers, they
// match numbers and numeric strings. Otherwise they match texts, in the order of their bytes. An empty
// bound is refused: to leave one end open, use [AtLeast] or [AtMost].
func Between(from, to string) Terms {
	return Terms{from: []byte(from), to: []byte(to)}.needing(from, to)
}

// AtLeast is like [Between], without an upper bound.
func AtLeast(from string) Terms { return Terms{from: []byte(from)}.needing(from) }

// AtMost is like [Between], without a lower bound.
func AtMost(to string) Terms { return Terms{to: []byte(to)}.needing(to) }

// TextsBetween is short for Between(from, to).AsText().
func TextsBetween(from, to string) Terms { return Between(from, to).AsText() }

// needing returns t, which queries refuse if one of the given bounds is empty.
func (t Terms) needing(bounds ...string) Terms {
	if slices.Contains(bounds, "") {
		t.mistake = "a bound is empty: use AtLeast or AtMost to leave one end open, or leave Query.Terms out for all terms"
	}
	return t
}

// AsText makes the bounds match texts in the order of their bytes, even if they parse as numbers.
func (t Terms) AsText() Terms {
	t.asText = len(t.from)+len(t.to) > 0
	return t
}

// WithoutFrom makes the lower bound exclusive: AtLeast("30").WithoutFrom() matches all terms above 30.
func (t Terms) WithoutFrom() Terms {
	t.withoutFrom = len(t.from) > 0
	return t
}

// WithoutTo makes the upper bound exclusive.
func (t Terms) WithoutTo() Terms {
	t.withoutTo = len(t.to) > 0
	return t
}

func (t Terms) message() (*ringdv1.Terms, error) {
	if t.mistake != "" {
		return nil, invalid("terms", t.mistake)
	}
	if t.equal != nil && len(t.equal) == 0 { // a member would treat the empty list as matching everything
		return nil, invalid("equal", "has no terms: give OneOf at least one")
	}
	m := &ringdv1.Terms{Equal: t.equal, Prefix: t.prefix, From: t.from, To: t.to, AsText: t.asText}
	if t.withoutFrom {
		m.From, m.After = nil, t.from
	}
	if t.withoutTo {
		m.To, m.Before = nil, t.to
	}
	return m, nil
}

// Match is one result of a query: a key, and the index term that matched.
type Match struct {
	RangeItem
	// Term is the indexed value that matched. A number is formatted as it was written.
	Term     string
	IsNumber bool
}

// QueryPage is one page of the matches of a query. Its fields are as in [RangePage].
type QueryPage struct {
	Items  []Match
	Cursor Cursor
}

// Query finds keys by a secondary index, in the order of their terms. A key is yielded once for each
// term that matches. If the query fails, it yields an error and ends. Like [Bucket.Range], it is
// not a snapshot.
func (b *Bucket) Query(ctx context.Context, q Query, opts ...ListOption) iter.Seq2[Match, error] {
	return flatten(b.QueryPages(ctx, q, opts...), func(p QueryPage) []Match { return p.Items })
}

// QueryPages is like [Bucket.Query], but yields pages, each with a cursor for resuming the query.
// [Query.Limit] applies to all pages together.
func (b *Bucket) QueryPages(ctx context.Context, q Query, opts ...ListOption) iter.Seq2[QueryPage, error] {
	return pagesUpTo[QueryPage](q.Limit, opts, func(l listOp, limit uint32) (items []Match, _ Cursor, _ error) {
		where, terms, err := q.condition()
		if err != nil {
			return nil, nil, err
		}
		got := new(ringdv1.QueryResponse)
		request := &ringdv1.FindRequest{
			BucketType: b.bucketType,
			Bucket:     []byte(b.name),
			Index:      q.Index,
			Where:      where,
			Terms:      terms,
			KeyPrefix:  []byte(q.KeyPrefix),
			Reverse:    q.Reverse,
			Limit:      limit,
			Values:     q.Values,
			Cursor:     l.cursor,
			R:          l.settings.r,
		}
		err = b.invokeRangeCall(ctx, q.KeyPrefix, ringdv1.Queries_Find_FullMethodName, request, got)
		l.settings.reportNotes(got.Notes)
		for _, item := range got.Items {
			items = append(items, Match{
				rangeItemOf(item.Key, item.Siblings, item.Context), string(item.Term), item.IsNumber,
			})
		}
		return items, got.Cursor, err
	})
}

// CountMatches counts what [Bucket.Query] would yield without a limit, so a key counts once for
// each term that matches. It ignores Reverse, Limit and Values. The members read every match, which
// can take long: only ctx limits the time.
func (b *Bucket) CountMatches(ctx context.Context, q Query, opts ...ReadOption) (int64, error) {
	var s readSettings
	for _, o := range opts {
		o(&s)
	}
	where, terms, err := q.condition()
	if err != nil {
		return 0, err
	}
	request := &ringdv1.CountMatchesRequest{
		BucketType: b.bucketType,
		Bucket:     []byte(b.name),
		Index:      q.Index,
		Where:      where,
		Terms:      terms,
		KeyPrefix:  []byte(q.KeyPrefix),
		R:          s.r,
	}
	for {
		got := new(ringdv1.CountMatchesResponse)
		err := b.invokeRangeCall(ctx, q.KeyPrefix, ringdv1.Queries_CountMatches_FullMethodName, request, got)
		if err != nil {
			return 0, err
		}
		if got.Matches != nil {
			s.reportNotes(got.Notes)
			return int64(*got.Matches), nil
		}
		request.Cursor = got.Cursor
	}
}

// IndexProgress is the progress of building an index.
type IndexProgress struct {
	// Ready is how many of the partitions can answer a query.
	Ready, Partitions int
	// WaitsFor explains why one of the remaining partitions is not ready.
	WaitsFor string
}

// IndexProgress reports the progress of building an index that was added to a type with existing
// data. Queries on the index fail until it is built.
//
// The name "" stands for the index of the keys of an ordered type. Ranges work while that is built.
func (t *BucketType) IndexProgress(ctx context.Context, index string) (IndexProgress, error) {
	got, b := new(ringdv1.IndexProgressResponse), t.Bucket("")
	err := b.invokeRangeCall(ctx, "", ringdv1.Indexes_IndexProgress_FullMethodName,
		&ringdv1.IndexProgressRequest{BucketType: b.bucketType, Index: index}, got)
	return IndexProgress{int(got.Ready), int(got.Partitions), got.WaitsFor}, err
}
