package listing

import (
	"cmp"
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// ListRange returns one page of the keys in a range, in order.
func (s *Service) ListRange(ctx context.Context, r *ringdv1.ListRangeRequest) (*ringdv1.ListRangeResponse, error) {
	scan, err := s.rangeFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	out := new(ringdv1.ListRangeResponse)
	out.Items, out.Cursor, err = pageOf(ctx, scan, r.Limit, r.Cursor, func(
		f *foundKey,
	) *ringdv1.ListRangeResponse_Item {
		item := &ringdv1.ListRangeResponse_Item{Key: []byte(f.key.Key)}
		item.Siblings, item.Context = scan.valuesOf(f)
		return item
	})
	if err == nil && isWhole(r, out) && len(out.Items) == 0 {
		out.Notes = scan.notes(ctx)
	}
	return out, err
}

// isWhole reports whether a page is both the first and the last.
func isWhole(request, page interface{ GetCursor() []byte }) bool {
	return len(request.GetCursor()) == 0 && len(page.GetCursor()) == 0
}

// pageOf returns the page of scan that follows the given cursor, and the cursor for the next page.
func pageOf[Item proto.Message](
	ctx context.Context, scan *rangeScan, limit uint32, after []byte, itemOf func(*foundKey) Item,
) (items []Item, next []byte, _ error) {
	if limit > checks.PageEntriesMax {
		return nil, nil, replica.Invalid("limit", "is %d: use at most %d, and pass the returned cursor to get the next page",
			limit, checks.PageEntriesMax)
	}
	at, err := scan.cursor("list", after)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, scan.options.Timeout)
	defer cancel()
	l := ordered.NewListing(scan.query, scan.partitions, at.after)
	for wanted, bytes := int(cmp.Or(limit, checks.PageEntriesMax)), 0; ; {
		found, err := scan.step(ctx, l, wanted-len(items), checks.PageBytes-bytes)
		if err != nil {
			return nil, nil, err
		}
		for i := range found {
			item := itemOf(&found[i])
			items, bytes = append(items, item), bytes+proto.Size(item)
		}
		if l.IsDone() {
			return items, nil, nil
		}
		if len(items) == wanted || bytes >= checks.PageBytes || scan.isOverdue() {
			at.after = l.Position()
			return items, at.append(nil), nil
		}
	}
}

// valuesOf returns the siblings and the context of a key, if the request asks for them.
func (scan *rangeScan) valuesOf(f *foundKey) ([]*ringdv1.Sibling, []byte) {
	if !scan.query.Values {
		return nil, nil
	}
	return checks.SiblingsTo(f.Object, false), scan.service.check.Seal(f.key, f.Context)
}

// namedKey returns the key in a lower bound, without the trailing zero byte that makes the bound
// exclusive.
func namedKey(start string) string { return strings.TrimSuffix(start, "\x00") }

// rangeFrom validates r and returns the scan that executes it.
func (s *Service) rangeFrom(ctx context.Context, r *ringdv1.ListRangeRequest) (*rangeScan, error) {
	keys := replica.KeyRange{From: string(r.Start), To: string(r.End)}
	if keys.To != "" && keys.To < namedKey(keys.From) {
		return nil, replica.Invalid("end", "is below start: start is the lower bound, even in reverse order")
	}
	scan, err := s.newRangeScan(ctx, r, ordered.Query{
		Keys:    keys.Intersect(replica.PrefixRange(string(r.Prefix))),
		Reverse: r.Reverse,
		Values:  r.Values,
	})
	if err == nil && r.Values {
		err = s.check.CheckPlain(ctx, scan.query.Type.Name)
	}
	return scan, err
}
