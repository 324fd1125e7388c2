package importing

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// strictTries is the maximum number of compare-and-swap attempts on a strict (linearizable) key
// that other clients keep changing.
const strictTries = 10

// storeStrict writes the value of e to a strict (linearizable) key, and returns the value's size.
func (d destination) storeStrict(ctx context.Context, e lines.Entry) (bytes int, err error) {
	if n := len(e.Values); n != 1 {
		return 0, fmt.Errorf("the line has %d values, but a key of the strict bucket type %s holds only one",
			n, d.bucketType.Name)
	}
	for range strictTries {
		err = d.retry(ctx, func(ctx context.Context) error { return d.readAndPut(ctx, e.Key, e.Values[0]) })
		if !errors.Is(err, client.ErrPrecondition) {
			break
		}
	}
	return len(e.Values[0].Data), err
}

// readAndPut reads a strict key, and writes v on the condition that the key is unchanged. Because
// of the condition, a slow attempt can't replace a later value.
func (d destination) readAndPut(ctx context.Context, key string, v lines.Value) error {
	options := append(slices.Clone(d.config.Options), client.ContentType(v.ContentType), client.Metadata(v.Metadata))
	if v.Expiry != 0 {
		options = append(options, client.WithExpiry(v.Expiry.Time()))
	}
	switch found, err := d.bucket.Get(ctx, key, d.config.ReadOptions...); {
	case errors.Is(err, client.ErrNotFound):
		options = append(options, client.IfAbsent())
	case err != nil:
		return err
	case !d.config.Overwrite && !isSameValue(found.Siblings[0], v):
		return errOtherValue
	default:
		if isStored, err := d.compareExpiry(v, found.Siblings[0]); !d.config.Overwrite && (isStored || err != nil) {
			return err
		}
		options = append(options, client.IfMatch(found.Context))
	}
	_, err := d.bucket.Put(ctx, key, v.Data, options...)
	return err
}
