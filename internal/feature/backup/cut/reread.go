package cut

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// keysPerRead is the maximum number of keys in one scan request, and the constant readers is
	// the number of concurrent scans.
	keysPerRead = 16
	readers     = 4
	// The remaining pages of a large Redis key are read once its snapshot is finishAfter old, or if more than
	// unfinishedMax keys wait. Members keep such pages for two minutes.
	finishAfter   = 30 * time.Second
	unfinishedMax = 256
)

// largeKeyRule says whether a pass may take the time to read the remaining pages of large Redis keys.
type largeKeyRule bool

const (
	finishesLargeKeys largeKeyRule = true
	defersLargeKeys   largeKeyRule = false
)

type keyName struct{ bucketType, bucket, key string }

func nameOf(k *ringdv1.Key) keyName {
	return keyName{k.GetBucketType(), string(k.GetBucket()), string(k.GetKey())}
}

// largeKey is a snapshot of a Redis key, of which only the first page was read. The others wait, because a later
// pass often replaces the snapshot, and because a hold is too short for them.
type largeKey struct {
	section records.Section
	cursor  *ringdv1.ScanCursor
	pass    uint64
	readAt  time.Time
}

// readKeys drains keys, reads them in a new pass, and returns their number.
func (o *overlay) readKeys(ctx context.Context, keys *keySet, rule largeKeyRule) (count int, _ error) {
	o.pass++
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(readers)
	var batch []*ringdv1.Key
	flush := func() {
		some := batch
		batch = nil
		group.Go(func() error { return o.readBatch(ctx, some, rule) })
	}
	err := keys.drain(func(k *ringdv1.Key) error {
		if len(batch) == keysPerRead || (len(batch) > 0 && batch[0].BucketType != k.BucketType) {
			flush()
		}
		batch = append(batch, k)
		count++
		return ctx.Err()
	})
	flush()
	return count, cmp.Or(group.Wait(), err)
}

// readBatch reads keys of one bucket type.
func (o *overlay) readBatch(ctx context.Context, keys []*ringdv1.Key, rule largeKeyRule) (err error) {
	for len(keys) > 0 && err == nil {
		keys, err = o.readFirst(ctx, keys)
	}
	if err != nil || rule == defersLargeKeys {
		return err
	}
	return o.finishLargeKeys(ctx, func(k largeKey) bool { return time.Since(k.readAt) >= finishAfter })
}

// readFirst reads a non-empty prefix of keys, and returns the remaining keys.
func (o *overlay) readFirst(ctx context.Context, keys []*ringdv1.Key) (left []*ringdv1.Key, _ error) {
	page, err := o.scan(ctx, &ringdv1.ScanRequest{BucketType: keys[0].BucketType, Keys: keys})
	if errors.Is(err, client.ErrNotFound) {
		return nil, nil // the bucket type is deleted, which the watch reports as a gap
	}
	if err != nil {
		return nil, err
	}
	rest := page.Records
	for i, k := range keys {
		n := 0
		for n < len(rest) && nameOf(rest[n].Key) == nameOf(k) {
			n++
		}
		if n == 0 {
			break
		}
		if err := o.add(o.pass, rest[:n]...); err != nil {
			return nil, err
		}
		if n == len(rest) {
			o.setUnfinished(rest[0], page.Cursor)
			return keys[i+1:], nil
		}
		o.setUnfinished(rest[0], nil)
		rest = rest[n:]
	}
	return nil, errors.New("rereading the keys of transactions: a member returned keys that were not requested")
}

// setUnfinished records where the snapshot continues that begins with the given record. cursor may be nil.
func (o *overlay) setUnfinished(first *ringdv1.Record, cursor *ringdv1.ScanCursor) {
	o.mu.Lock()
	defer o.mu.Unlock()
	name := nameOf(first.Key)
	delete(o.mu.unfinished, name)
	if !isAtEnd(cursor, name) {
		o.mu.unfinished[name] = largeKey{records.SectionOf(first), cursor, o.pass, clock.Now()}
	}
}

func isAtEnd(cursor *ringdv1.ScanCursor, name keyName) bool {
	return cursor == nil || bytes.Equal(cursor.After, []byte(name.key))
}

// finishLargeKeys reads the remaining pages of the keys that are due, and of any beyond unfinishedMax.
func (o *overlay) finishLargeKeys(ctx context.Context, isDue func(largeKey) bool) error {
	for {
		name, k, ok := o.takeUnfinished(isDue)
		if !ok {
			return nil
		}
		for !isAtEnd(k.cursor, name) {
			page, err := o.scan(ctx, &ringdv1.ScanRequest{
				BucketType: name.bucketType,
				Partition:  k.section.Partition,
				Cursor:     k.cursor,
			})
			if err != nil {
				return err
			}
			if err := o.add(k.pass, page.Records...); err != nil {
				return err
			}
			k.cursor = page.Cursor
		}
	}
}

func (o *overlay) takeUnfinished(isDue func(largeKey) bool) (_ keyName, _ largeKey, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, k := range o.mu.unfinished {
		if isDue(k) || len(o.mu.unfinished) > unfinishedMax {
			delete(o.mu.unfinished, name)
			return name, k, true
		}
	}
	return keyName{}, largeKey{}, false
}

func (o *overlay) scan(ctx context.Context, r *ringdv1.ScanRequest) (page *ringdv1.ScanResponse, _ error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r.RedisParts = true
	err := o.Cluster.Retry(ctx, func(ctx context.Context) (err error) {
		page, err = o.Cluster.Client.Scan(ctx, r)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("rereading the keys of transactions: %w", err)
	}
	if o.Progress != nil {
		o.Progress()
	}
	return page, nil
}
