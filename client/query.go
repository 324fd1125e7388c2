package client

import (
	"context"
	"iter"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Query says which keys [Bucket.Query] finds.
type Query struct {
	// Index is the name of an index of the bucket's type.
	Index string
	// Terms says which terms match. The zero value is all.
	Terms Terms
	// KeyPrefix leaves out other keys. If it names a collection, the query reads only one partition.
	KeyPrefix string
	// Reverse, Limit and Values are as in [Range].
	Reverse bool
	Limit   int
	Values  bool
}

// Terms is the condition of a query.
type Terms struct {
	equal, prefix, from, to []byte
	asText                  bool
}

// Equal matches a text. If that reads as a number, it also matches numbers of the same value.
func Equal(term string) Terms { return Terms{equal: []byte(term)} }

// BeginsWith matches the texts that begin with prefix.
func BeginsWith(prefix string) Terms { return Terms{prefix: []byte(prefix)} }

// Between matches the terms between two bounds, both included. An empty bound is none. If the bounds read as numbers, they
// match numbers, and texts that read as numbers. Otherwise Between is [TextsBetween].
func Between(from, to string) Terms { return Terms{from: []byte(from), to: []byte(to)} }

// TextsBetween matches the texts between two bounds, both included, in the order of their bytes.
func TextsBetween(from, to string) Terms {
	return Terms{from: []byte(from), to: []byte(to), asText: from != "" || to != ""}
}

// Match is a key with one of its terms.
type Match struct {
	RangeItem
	// Term is the text, or the number as it was written.
	Term     string
	IsNumber bool
}

// QueryPage is a part of the matches of a query. Its fields are as in [RangePage].
type QueryPage struct {
	Items  []Match
	Cursor Cursor
}

// Query finds keys by a secondary index, in the order of their terms. A key comes once for each term that matches. If the
// query fails, it yields an error and ends. Like [Bucket.Range], it is no snapshot.
func (b *Bucket) Query(ctx context.Context, q Query, opts ...ListOption) iter.Seq2[Match, error] {
	return flatten(b.QueryPages(ctx, q, opts...), func(p QueryPage) []Match { return p.Items })
}

// QueryPages finds the same as [Bucket.Query], in pages that have a cursor. [Query.Limit] applies to all pages together.
func (b *Bucket) QueryPages(ctx context.Context, q Query, opts ...ListOption) iter.Seq2[QueryPage, error] {
	return pagesUpTo[QueryPage](q.Limit, opts, func(l listOp, limit uint32) (items []Match, _ Cursor, _ error) {
		t, got := q.Terms, new(ringdv1.QueryResponse)
		err := b.askRanges(ctx, q.KeyPrefix, ringdv1.Indexes_Query_FullMethodName, &ringdv1.QueryRequest{
			BucketType: b.bucketType, Bucket: []byte(b.name), Index: q.Index,
			Equal: t.equal, Prefix: t.prefix, From: t.from, To: t.to, AsText: t.asText, KeyPrefix: []byte(q.KeyPrefix),
			Reverse: q.Reverse, Limit: limit, Values: q.Values, Cursor: l.cursor, R: l.settings.r,
		}, got)
		for _, item := range got.Items {
			items = append(items, Match{rangeItemOf(item.Key, item.Siblings, item.Context), string(item.Term), item.IsNumber})
		}
		return items, got.Cursor, err
	})
}

// IndexProgress says how far an index is built.
type IndexProgress struct {
	// Ready is how many of the partitions can answer a query.
	Ready, Partitions int
	// WaitsFor says why one of the others can't.
	WaitsFor string
}

// IndexProgress tells how far an index is built that was added to a type with data. Until then, its queries fail.
func (t *BucketType) IndexProgress(ctx context.Context, index string) (IndexProgress, error) {
	got, b := new(ringdv1.IndexProgressResponse), t.Bucket("")
	err := b.askRanges(ctx, "", ringdv1.Indexes_IndexProgress_FullMethodName, &ringdv1.IndexProgressRequest{BucketType: b.bucketType, Index: index}, got)
	return IndexProgress{int(got.Ready), int(got.Partitions), got.WaitsFor}, err
}
