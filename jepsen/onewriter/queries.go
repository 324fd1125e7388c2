package onewriter

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// This file has the front ends of queries, and of their counts.

func hasIndex(t *bucketType) bool { return t.index }

const (
	// compoundIndex has the leading field g, in which every value has everyGroup.
	compoundIndex = "g,n"
	everyGroup    = "1"
	// noGroup is a value that the field g never has.
	noGroup = "10"
)

func hasCompoundIndex(t *bucketType) bool {
	return t.index && slices.Contains(t.indexes, compoundIndex)
}

func (q *request) index() string {
	if q.group != "" {
		return compoundIndex
	}
	return "n"
}

// where returns the values of the leading fields, as strings or as bytes.
func where[V string | []byte](q *request) map[string]V {
	if q.group == "" {
		return nil
	}
	return map[string]V{"g": V(q.group)}
}

func (q *request) queryParameters(more ...string) []string {
	return slices.Concat([]string{"index", q.index(), "where.g", q.group, "key_prefix", q.prefix}, q.terms.pairs(), more)
}

func httpQuery(ctx context.Context, q *request) error {
	return q.httpPages(ctx, "query", func(page jsonItem) (err error) {
		for _, it := range page.Items {
			err = errors.Join(err, q.showMatch(it.Key, it.Term))
		}
		return err
	}, q.queryParameters("reverse", fmt.Sprint(q.reverse))...)
}

func httpCountMatches(ctx context.Context, q *request) error {
	answer, err := q.httpJSON(ctx, http.MethodGet, q.path("query/count", q.queryParameters("r", q.quorum)...), nil, nil)
	q.count = answer.Matches
	return err
}

// grpcMatches follows the cursors that fetch returns.
func (q *request) grpcMatches(fetch func(cursor []byte) (*ringdv1.QueryResponse, error)) error {
	for cursor := []byte(nil); ; {
		page, err := fetch(cursor)
		for _, it := range page.GetItems() {
			if err := q.showMatch(string(it.Key), string(it.Term)); err != nil {
				return err
			}
		}
		if cursor = page.GetCursor(); len(cursor) == 0 {
			return grpcError(err)
		}
	}
}

func grpcQuery(ctx context.Context, q *request) error {
	return q.grpcMatches(func(cursor []byte) (*ringdv1.QueryResponse, error) {
		return ringdv1.NewIndexesClient(q.at.conn).Query(ctx, &ringdv1.QueryRequest{
			BucketType: q.typ.name, Bucket: []byte(q.name), Index: "n", KeyPrefix: []byte(q.prefix), Reverse: q.reverse,
			Limit: pageMax, R: q.protoQuorum(), Cursor: cursor,
		})
	})
}

func grpcFind(ctx context.Context, q *request) error {
	return q.grpcMatches(func(cursor []byte) (*ringdv1.QueryResponse, error) {
		return ringdv1.NewQueriesClient(q.at.conn).Find(ctx, &ringdv1.FindRequest{
			BucketType: q.typ.name,
			Bucket:     []byte(q.name),
			Index:      q.index(),
			Where:      where[[]byte](q),
			Terms:      q.terms.message(),
			KeyPrefix:  []byte(q.prefix),
			Reverse:    q.reverse,
			Limit:      pageMax,
			R:          q.protoQuorum(),
			Cursor:     cursor,
		})
	})
}

func grpcCountMatches(ctx context.Context, q *request) error {
	count := &ringdv1.CountMatchesRequest{
		BucketType: q.typ.name,
		Bucket:     []byte(q.name),
		Index:      q.index(),
		Where:      where[[]byte](q),
		Terms:      q.terms.message(),
		KeyPrefix:  []byte(q.prefix),
		R:          q.protoQuorum(),
	}
	for {
		answer, err := ringdv1.NewQueriesClient(q.at.conn).CountMatches(ctx, count)
		count.Cursor = answer.GetCursor()
		if len(count.Cursor) == 0 {
			q.count = int(answer.GetMatches())
			return grpcError(err)
		}
	}
}

func (q *request) clientQuery() client.Query {
	return client.Query{
		Index: q.index(), Where: where[string](q), Terms: q.terms.forClient(), KeyPrefix: q.prefix, Reverse: q.reverse,
	}
}

func clientQuery(ctx context.Context, q *request) error {
	for match, err := range q.handle().Query(ctx, q.clientQuery(), readOptions[client.ListOption](q)...) {
		if err != nil {
			return clientError(err)
		}
		if err := q.showMatch(match.Key, match.Term); err != nil {
			return err
		}
	}
	return nil
}

func clientCountMatches(ctx context.Context, q *request) error {
	n, err := q.handle().CountMatches(ctx, q.clientQuery(), readOptions[client.ReadOption](q)...)
	q.count = int(n)
	return clientError(err)
}

func (q *request) queryCommand(more ...string) []string {
	if q.group != "" {
		more = append(more, "--where", "g="+q.group)
	}
	return slices.Concat([]string{"query", q.name, q.index(), "-o", "json"}, bound("--key-prefix", q.prefix),
		q.terms.flags(), more)
}

func ringctlQuery(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error { return q.showMatch(it.Key, it.Term) }, q.queryCommand()...)
}

func ringctlCountMatches(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error {
		q.count = it.Matches
		return nil
	}, q.queryCommand("--count")...)
}
