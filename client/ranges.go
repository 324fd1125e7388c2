package client

import (
	"context"
	"errors"
	"iter"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
)

// Range says which keys [Bucket.Range] lists. The zero value is all keys in ascending order, without their values.
type Range struct {
	// The range contains the keys that begin with Prefix and satisfy Start <= key < End. An empty field
	// sets no limit.
	Prefix, Start, End string
	// Reverse lists the same keys from the highest down.
	Reverse bool
	// Limit is the maximum number of keys to list. 0 means no limit.
	Limit int
	// Values also returns each key's values, as [Bucket.Get] does. It can't be used with data types
	// such as counters.
	Values bool
	// After is an exclusive lower bound, to be used instead of Start.
	After string
}

// RangeItem is a key of a range. Its Object is empty unless [Range.Values] is set.
type RangeItem struct {
	Key string
	Object
}

// RangePage is one page of the keys in a [Range].
type RangePage struct {
	// Items may be empty, for example where many keys were deleted.
	Items []RangeItem
	// Cursor can be passed to [After] to resume the same range after this page. It is nil at the end of
	// the range.
	Cursor Cursor
}

// rangePageMax is the largest page size that members accept.
const rangePageMax = 1000

// Range lists keys that have a value, in the order of their bytes. A range within a collection
// reads one partition, and any other range reads all. If the listing fails, it yields an error and
// ends. Like [Bucket.Keys], it is not a snapshot.
func (b *Bucket) Range(ctx context.Context, r Range, opts ...ListOption) iter.Seq2[RangeItem, error] {
	return flatten(b.RangePages(ctx, r, opts...), func(p RangePage) []RangeItem { return p.Items })
}

// RangePages is like [Bucket.Range], but yields pages, each with a cursor for resuming the listing.
// [Range.Limit] applies to all pages together.
func (b *Bucket) RangePages(ctx context.Context, r Range, opts ...ListOption) iter.Seq2[RangePage, error] {
	return pagesUpTo[RangePage](r.Limit, opts, func(l listOp, limit uint32) (items []RangeItem, _ Cursor, _ error) {
		start, got := r.Start, new(ringdv1.ListRangeResponse)
		if r.After != "" {
			if start != "" {
				return nil, nil, invalid("after", "can't be combined with start: each is a lower bound")
			}
			start = r.After + "\x00" // the smallest key that is greater than r.After
		}
		err := b.invokeRangeCall(ctx, max(r.Prefix, start),
			ringdv1.Ranges_ListRange_FullMethodName, &ringdv1.ListRangeRequest{
				BucketType: b.bucketType,
				Bucket:     []byte(b.name),
				Prefix:     []byte(r.Prefix),
				Start:      []byte(start),
				End:        []byte(r.End),
				Reverse:    r.Reverse,
				Limit:      limit,
				Values:     r.Values,
				Cursor:     l.cursor,
				R:          l.settings.r,
			}, got)
		l.settings.reportNotes(got.Notes)
		for _, item := range got.Items {
			items = append(items, rangeItemOf(item.Key, item.Siblings, item.Context))
		}
		return items, got.Cursor, err
	})
}

// itemPage is RangePage or QueryPage.
type itemPage[Item any] interface {
	~struct {
		Items  []Item
		Cursor Cursor
	}
}

// pagesUpTo calls fetch repeatedly, following its cursors, and yields the pages until they total
// limit items. A limit of 0 means no limit.
func pagesUpTo[P itemPage[Item], Item any](
	limit int, opts []ListOption, fetch func(l listOp, limit uint32) ([]Item, Cursor, error),
) iter.Seq2[P, error] {
	return func(yield func(P, error) bool) {
		if limit < 0 {
			yield(P{}, invalid("limit", "must not be negative: use 0 for no limit"))
			return
		}
		var l listOp
		for _, o := range opts {
			o.applyList(&l)
		}
		for listed := 0; limit == 0 || listed < limit; {
			items, next, err := fetch(l, uint32(min(max(limit-listed, 0), rangePageMax)))
			if !yield(P{Items: items, Cursor: next}, err) || err != nil || len(next) == 0 {
				return
			}
			l.cursor = next
			listed += len(items)
		}
	}
}

func rangeItemOf(key []byte, siblings []*ringdv1.Sibling, sealed []byte) RangeItem {
	item := RangeItem{Key: string(key)}
	if len(siblings) > 0 {
		item.Object = objectOf(siblings, sealed)
	}
	return item
}

// KeyCount is the number and size of the keys in a bucket, or of those with a given prefix.
type KeyCount struct {
	Keys int64
	// ValueBytes is the total size of the values, counting all siblings but only one replica. It is -1 for
	// data types, and for a user without a grant to read.
	ValueBytes int64
	// Estimated is true if only some partitions were counted.
	Estimated bool
}

// CountKeys counts the keys that begin with prefix and have a value. The members read all these
// keys, which can take long: only ctx limits the time.
func (b *Bucket) CountKeys(ctx context.Context, prefix string, opts ...ReadOption) (KeyCount, error) {
	return b.countKeys(ctx, prefix, false, opts)
}

// EstimateKeys is a quicker [Bucket.CountKeys]. The members count whole partitions until they have
// 10,000 keys, and extrapolate. If the bucket type has a key separator, which groups keys into
// collections, the count is always exact.
func (b *Bucket) EstimateKeys(ctx context.Context, prefix string, opts ...ReadOption) (KeyCount, error) {
	return b.countKeys(ctx, prefix, true, opts)
}

func (b *Bucket) countKeys(ctx context.Context, prefix string, estimate bool, opts []ReadOption) (KeyCount, error) {
	var s readSettings
	for _, o := range opts {
		o(&s)
	}
	request := &ringdv1.CountKeysRequest{
		BucketType: b.bucketType,
		Bucket:     []byte(b.name),
		Prefix:     []byte(prefix),
		Estimate:   estimate,
		R:          s.r,
	}
	for {
		got := new(ringdv1.CountKeysResponse)
		if err := b.invokeRangeCall(ctx, prefix, ringdv1.Ranges_CountKeys_FullMethodName, request, got); err != nil {
			return KeyCount{}, err
		}
		if t := got.Total; t != nil {
			s.reportNotes(got.Notes)
			count := KeyCount{Keys: int64(t.Keys), ValueBytes: -1, Estimated: t.Estimated}
			if t.ValueBytes != nil {
				count.ValueBytes = int64(*t.ValueBytes)
			}
			return count, nil
		}
		request.Cursor = got.Cursor
	}
}

// invokeRangeCall makes a range, query or count call, and retries it for up to Config.Timeout. It
// first asks an owner of the range's lowest key: if the range lies within one collection (keys that
// share a prefix and a partition), that owner holds all of it.
func (b *Bucket) invokeRangeCall(ctx context.Context, lowest, method string, request, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, b.c.config.Timeout)
	defer cancel()
	for failures := 1; ; failures++ {
		first := b.c.topology.current.Load().pick(objectKey{bucketType: b.bucketType, bucket: b.name, key: lowest},
			b.c.now(), nil)
		err := failoverConn{c: b.c, first: first}.Invoke(ctx, method, request, answer)
		e, failed := errors.AsType[*Error](err)
		if !failed {
			return err
		}
		if e.final() || e.rejection != nil || failures == listFailuresMax ||
			!clock.Sleep(ctx, e.RetryAfter+jitter(failures)) {
			e.Bucket = b.name
			return e
		}
	}
}
