package request

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/replica"
)

func rangeReveals(r *ringdv1.ListRangeRequest) string {
	if r.GetValues() {
		return returnedValues
	}
	return ""
}

func (c *Core) listRange(ctx context.Context, r *ringdv1.ListRangeRequest) (*ringdv1.ListRangeResponse, error) {
	w, err := c.rangeFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	at, err := w.cursor("list", r.Cursor)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, w.options.Timeout)
	defer cancel()
	out, l := new(ringdv1.ListRangeResponse), ordered.NewListing(w.query, w.partitions, at.after)
	for limit, bytes := int(cmp.Or(r.Limit, fetchMax)), 0; ; {
		found, err := w.step(ctx, l, limit-len(out.Items), fetchBytes-bytes)
		if err != nil {
			return nil, err
		}
		for i := range found {
			f := &found[i]
			item := &ringdv1.ListRangeResponse_Item{Key: []byte(f.key.Key)}
			if r.Values {
				item.Siblings, item.Context = siblingsTo(f.Object, false), c.seal(f.key, f.Context)
			}
			out.Items, bytes = append(out.Items, item), bytes+proto.Size(item)
		}
		if l.IsDone() {
			return out, nil
		}
		if len(out.Items) == limit || bytes >= fetchBytes || l.IsSpent() || w.isOverdue() {
			at.after = l.Position()
			out.Cursor = at.append(nil)
			return out, nil
		}
	}
}

// rangeFrom checks a request and translates it.
func (c *Core) rangeFrom(ctx context.Context, r *ringdv1.ListRangeRequest) (*walk, error) {
	keys := replica.KeyRange{From: string(r.Start), To: string(r.End)}
	switch {
	case r.Limit > fetchMax:
		return nil, replica.Invalid("limit", "is %d: use at most %d, and the cursor for more", r.Limit, fetchMax)
	case keys.To != "" && keys.To < keys.From:
		return nil, replica.Invalid("end", "is below start: start is the lower bound, also in reverse")
	}
	w, err := c.newWalk(ctx, r, ordered.Query{Keys: keys.Intersect(replica.PrefixRange(string(r.Prefix))), Reverse: r.Reverse, Values: r.Values})
	if err == nil && r.Values {
		err = c.checkPlain(ctx, w.query.Type.Name)
	}
	return w, err
}
