package onewriter

import (
	"context"
	"net/http"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// generateDeletePrefix picks the prefix of both collections, that of one, or a whole key.
func generateDeletePrefix(q *request) func(*key) model.Effect {
	if q.isMixed() {
		return nil
	}
	q.prefix = pick(q.rng, "c", "c0/", "c1", pick(q.rng, q.keys...).name)
	q.text = " " + q.prefix
	return func(k *key) model.Effect {
		if strings.HasPrefix(k.name, q.prefix) {
			return model.Erase()
		}
		return model.Effect{}
	}
}

func httpDeletePrefix(ctx context.Context, q *request) error {
	for cursor := ""; ; {
		answer, err := q.httpJSON(ctx, http.MethodPost, q.path("delete-prefix", "prefix", q.prefix, "cursor", cursor), nil, nil)
		if cursor = answer.Cursor; err != nil || cursor == "" {
			return err
		}
	}
}

func grpcDeletePrefix(ctx context.Context, q *request) error {
	r := &ringdv1.DeletePrefixRequest{BucketType: q.typ.name, Bucket: []byte(q.name), Prefix: []byte(q.prefix)}
	for {
		answer, err := ringdv1.NewDropsClient(q.at.conn).DeletePrefix(ctx, r)
		r.Cursor = answer.GetCursor()
		if len(r.Cursor) == 0 {
			return grpcError(err)
		}
	}
}

func clientDeletePrefix(ctx context.Context, q *request) error {
	_, err := q.handle().DeletePrefix(ctx, q.prefix)
	return clientError(err)
}

func ringctlDeletePrefix(ctx context.Context, q *request) error {
	return ringctlBucket("delete", "-q", "--prefix", q.prefix)(ctx, q)
}
