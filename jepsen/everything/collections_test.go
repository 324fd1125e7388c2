package everything

import (
	"context"
	"errors"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// collections checks that a type keeps its separator, and that ranges find its keys.
type collections struct{ values }

func useCollections(p *place) usage { return collections{values{p}} }

func (c collections) store(ctx context.Context) error {
	return errors.Join(c.put(ctx, "alice/1", "eggs"), c.put(ctx, "alice/2", "milk"), c.put(ctx, "bob/1", "tea"), c.put(ctx, kept, "salt"))
}

func (c collections) look(ctx context.Context) error {
	_, err := c.bucket().CountKeys(ctx, "")
	return err
}

func (c collections) check(ctx context.Context) error {
	described, err := c.w.app.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: c.feature.bucketType})
	count, countErr := c.bucket().CountKeys(ctx, "")
	return errors.Join(
		err, same("the separator", described.GetBucketType().GetSeparator(), "/"),
		countErr, same("the count", count.Keys, 4),
		c.lists(ctx, client.Range{Prefix: "alice/", Reverse: true, Values: true}, "milk", "eggs"),
		c.lists(ctx, client.Range{Start: "alice/2", Values: true}, "milk", "tea", "salt"),
	)
}

func (c collections) lists(ctx context.Context, r client.Range, want ...string) error {
	var got []string
	for item, err := range c.bucket().Range(ctx, r) {
		if err != nil {
			return err
		}
		for _, s := range item.Siblings {
			got = append(got, string(s.Value))
		}
	}
	return same("the values of the range", got, want)
}
