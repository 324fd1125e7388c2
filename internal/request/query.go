package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func queryReveals(*ringdv1.QueryRequest) string { return "a query" }

var errNoIndex = replica.Invalid("index", "is missing: name an index of the bucket type")

func (c *Core) query(ctx context.Context, r *ringdv1.QueryRequest) (*ringdv1.QueryResponse, error) {
	if r.Index == "" {
		return nil, errNoIndex
	}
	where, err := conditionFrom(r)
	if err != nil {
		return nil, err
	}
	w, err := c.newWalk(ctx, r, ordered.Query{
		Index: r.Index, Where: where, Keys: replica.PrefixRange(string(r.KeyPrefix)), Reverse: r.Reverse, Values: r.Values,
	})
	if err != nil {
		return nil, err
	}
	out := new(ringdv1.QueryResponse)
	out.Items, out.Cursor, err = pageOf(ctx, w, r.Limit, r.Cursor, func(f *foundKey) *ringdv1.QueryResponse_Item {
		item := &ringdv1.QueryResponse_Item{Key: []byte(f.key.Key), Term: []byte(f.term.Text), IsNumber: f.term.IsNumber}
		item.Siblings, item.Context = w.valuesOf(f)
		return item
	})
	return out, err
}

func conditionFrom(r *ringdv1.QueryRequest) (term.Condition, error) {
	between, hasBounds := term.Between, len(r.From)+len(r.To) > 0
	if r.AsText {
		between = term.TextsBetween
	}
	switch where := between(string(r.From), string(r.To)); {
	case r.Equal != nil && (hasBounds || len(r.Prefix) > 0):
		return where, replica.Invalid("equal", "can't be combined with prefix, from or to")
	case len(r.Prefix) > 0 && hasBounds:
		return where, replica.Invalid("prefix", "can't be combined with from or to")
	case r.AsText && !hasBounds:
		return where, replica.Invalid("as_text", "applies only to from and to")
	case where.IsEmpty():
		return where, replica.Invalid("to", "is below from: from is the lower bound, also in reverse")
	case r.Equal != nil:
		return term.Equal(string(r.Equal)), nil
	case hasBounds:
		return where, nil
	}
	return term.Prefix(string(r.Prefix)), nil
}

// indexProgress tries a query in each partition, of a bucket that can't exist.
func (c *Core) indexProgress(ctx context.Context, r *ringdv1.IndexProgressRequest) (*ringdv1.IndexProgressResponse, error) {
	reader, ok := c.member.(RangeReader)
	if !ok {
		return nil, ErrUnknown
	}
	agreed, err := c.state()
	if err != nil {
		return nil, err
	}
	if r.Index == "" {
		return nil, errNoIndex
	}
	name, err := typeFrom(r.BucketType)
	if err != nil {
		return nil, err
	}
	ask := replica.Range{Type: name, Index: r.Index, Limit: 1}
	errs := make([]error, agreed.Ring.Partitions())
	try := func(p int) {
		_, errs[p] = reader.ReadRanges(ctx, []ring.PartitionID{ring.PartitionID(p)}, ask, replica.Options{Sloppy: replica.Off})
	}
	if try(0); errs[0] != nil && replica.KindOf(errs[0]) != replica.KindUnavailable {
		return nil, errs[0]
	}
	c.workers.each(len(errs), try)
	out := &ringdv1.IndexProgressResponse{Partitions: uint32(len(errs))}
	for _, err := range errs {
		if err == nil {
			out.Ready++
		} else if out.WaitsFor == "" {
			out.WaitsFor = err.Error()
		}
	}
	return out, nil
}
